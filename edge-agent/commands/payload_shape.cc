#include "edge-agent/commands/payload_shape.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/json/object.h"
#include "common/json/writer.h"

namespace edgelog::commands {
namespace {

// The name in the braces with which `text` begins. It is empty if those are JSON's.
std::string_view name_in_braces(std::string_view text) {
  const std::size_t end = text.starts_with('{') ? text.find_first_of("{}\"", 1) : std::string_view::npos;
  if (end == std::string_view::npos || text[end] != '}' || text.find_first_not_of(' ', 1) == end) return {};
  return text.substr(1, end - 1);
}

}  // namespace

Result<PayloadShape> PayloadShape::parse(std::string_view text, const std::set<std::string>& fields) {
  PayloadShape shape;
  const std::string_view start = text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  shape.is_json_ = start.find_first_of("{[\"") == 0 && name_in_braces(start).empty();
  Values samples;
  for (bool in_string = false; !text.empty();) {
    const std::string name(name_in_braces(text));
    if (name.empty()) {
      if (!shape.is_json_ && text.find_first_of("{}") == 0) return Error{Code::invalid, "a field's name in braces"};
      const std::string_view taken = text.substr(0, shape.is_json_ && text.front() == '\\' ? 2 : 1);
      in_string = in_string != (taken == "\"");
      shape.end_ += taken;
      text.remove_prefix(taken.size());
      continue;
    }
    // A sender chooses the device's name, and plain text has no way to quote it.
    if (!fields.contains(name) && (name != "device" || !shape.is_json_))
      return Error{Code::invalid, fmt::format("one of the fields in braces, or in JSON {{device}}, not {{{}}}", name)};
    shape.slots_.push_back({std::exchange(shape.end_, {}), name, in_string});
    samples[name] = {"null", "x"};
    text.remove_prefix(name.size() + 2);
  }
  if (!shape.is_json_) return shape;
  const auto sample = json::Object::parse(fmt::format(R"({{"payload":{}}})", *shape.fill(samples)));
  if (sample && sample->fields().size() == 1) return shape;
  return Error{Code::invalid, R"(valid JSON with fields in the place of values, such as '{"color":{"r":{red}}}')"};
}

bool PayloadShape::uses(std::string_view name) const { return std::ranges::count(slots_, name, &Slot::name) > 0; }

Result<std::string> PayloadShape::fill(const Values& values) const {
  std::string payload;
  for (const Slot& slot : slots_) {
    const auto found = values.find(slot.name);
    if (found == values.end())
      return Error{Code::invalid, fmt::format("expected the field {}, which the site's payload needs", slot.name)};
    payload += slot.before;
    if (is_json_ && slot.in_string) {
      const std::string quoted = json::quoted(found->second.text);
      payload.append(quoted, 1, quoted.size() - 2);
    } else {
      payload += is_json_ ? found->second.json : found->second.text;
    }
  }
  return payload + end_;
}

}  // namespace edgelog::commands
