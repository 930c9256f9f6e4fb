#include "edge-agent/agent/mapping_value.h"

#include <algorithm>
#include <functional>

#include "edge-agent/agent/json_text.h"

namespace edgelog::agent {
namespace {

class ValueWriter {
 public:
  ValueWriter(const EventRule& rule, const Template::Inputs& inputs, std::string& value)
      : rule_(rule), inputs_(inputs), fields_(inputs.payload->fields), done_(fields_.size()), value_(value) {
    value_ = "{";
  }

  ValueFault named(const ValueRule& part) {
    if (!part.text.empty()) {
      std::string text;
      if (!part.text.render(inputs_, text)) return {};
      begin(part.name);
      append_json_string(value_, text);
      return {};
    }
    const JsonField* field = find(part.field);
    if (field == nullptr && !part.or_field.empty()) field = find(part.or_field);
    if (field != nullptr) return converted(part, field);
    if (part.fallback.empty()) return {};
    begin(part.name);
    value_ += part.fallback;
    return {};
  }

  ValueFault converted(const ValueRule& part, const JsonField* field) {
    std::string_view json = field->raw;
    std::string quoted;
    JsonKind kind = field->kind;
    if (part.kind == JsonKind::string && (kind == JsonKind::number || kind == JsonKind::boolean)) {
      append_json_string(quoted, field->raw);
      json = quoted;
      kind = JsonKind::string;
    } else if (part.kind == JsonKind::number && is_numeric(*field)) {
      json = field->text;
      kind = JsonKind::number;
    }
    ValueFault fault;
    if (part.kind && kind != *part.kind) fault = {"wrong type", part.field};
    if (fault.reason.empty() && !part.map.empty()) {
      const auto entry =
          std::find_if(part.map.begin(), part.map.end(), [&](const auto& e) { return e.first == field->text; });
      if (entry == part.map.end())
        fault = {"unexpected value", part.field};
      else
        json = entry->second;
    }
    // One odd value does not cost the others: it stays under its own name, unless the event is about it.
    if (!fault.reason.empty()) return rule_.rest && !listed(rule_.has, part.field) ? ValueFault{} : fault;
    begin(part.name);
    value_ += json;
    mark_done(field);
    return {};
  }

  void leave_out(const std::vector<std::string>& names) {
    for (const JsonField& field : fields_)
      if (listed(names, field.name)) mark_done(&field);
  }

  // What is not done yet, of the object whose members begin at `at`. Returns where that ends.
  std::size_t others(std::size_t at) {
    const int depth = at < fields_.size() ? fields_[at].depth : 1;
    while (at < fields_.size() && fields_[at].depth == depth) {
      const JsonField& field = fields_[at];
      std::size_t end = at + 1;
      while (end < fields_.size() && fields_[end].depth > depth) ++end;
      const auto from = done_.begin() + static_cast<std::ptrdiff_t>(at);
      const bool touched = std::find(from, done_.begin() + static_cast<std::ptrdiff_t>(end), true) !=
                           done_.begin() + static_cast<std::ptrdiff_t>(end);
      if (!touched || (field.kind == JsonKind::array && !done_[at]))  // a list keeps all of its elements
        whole(field);
      else if (!done_[at])
        part_of(field, at + 1);
      at = end;
    }
    return at;
  }

 private:
  // `field` may belong to the object around a list, which is never written as a whole.
  void mark_done(const JsonField* field) {
    const std::less<> before;
    if (!before(field, fields_.data()) && before(field, fields_.data() + fields_.size()))
      done_[static_cast<std::size_t>(field - fields_.data())] = true;
  }

  bool is_numeric(const JsonField& field) const {
    return field.kind == JsonKind::string && listed(rule_.numeric, field.name) && is_json_number(field.text);
  }

  // Null counts as absent, also for `rest`.
  const JsonField* find(std::string_view name) {
    const JsonField* field = inputs_.payload->find(name);
    if (field == nullptr || field->kind != JsonKind::null) return field;
    mark_done(field);
    return nullptr;
  }

  void begin(std::string_view name) {
    value_ += value_.back() == '{' ? "" : ",";
    append_json_string(value_, name);
    value_ += ':';
  }

  // A field of the device's may have the name that a rule gave to another one.
  void begin_own(const JsonField& field) {
    const bool taken = field.depth == 1 && std::any_of(rule_.value.begin(), rule_.value.end(),
                                                       [&](const ValueRule& v) { return v.name == field.name; });
    value_ += value_.back() == '{' ? "" : ",";
    value_.append(taken ? "\"raw_" : "\"").append(field.raw_name.substr(1)).append(1, ':');
  }

  void whole(const JsonField& field) {
    begin_own(field);
    constexpr std::size_t large_bytes = 1 << 20, rest_bytes = 4 << 10;  // growing again would copy it
    if (field.raw.size() > large_bytes) value_.reserve(value_.size() + field.raw.size() + rest_bytes);
    value_ += is_numeric(field) ? field.text : field.raw;
  }

  void part_of(const JsonField& field, std::size_t members) {
    const std::size_t before = value_.size();
    begin_own(field);
    value_ += '{';
    const std::size_t empty = value_.size();
    others(members);
    if (value_.size() == empty)
      value_.resize(before);
    else
      value_ += '}';
  }

  const EventRule& rule_;
  const Template::Inputs& inputs_;
  const std::vector<JsonField>& fields_;
  std::vector<bool> done_;
  std::string& value_;
};

}  // namespace

ValueFault write_value(const EventRule& rule, const Template::Inputs& inputs, const std::vector<std::string>& told,
                       std::string& value) {
  ValueWriter writer(rule, inputs, value);
  for (const ValueRule& part : rule.value)
    if (const ValueFault fault = writer.named(part); !fault.reason.empty()) return fault;
  if (rule.value.empty() || rule.rest) {
    writer.leave_out(rule.drop);
    if (rule.rest) writer.leave_out(told);
    writer.others(0);
  }
  value += '}';
  join_lines(value);
  return {};
}

}  // namespace edgelog::agent
