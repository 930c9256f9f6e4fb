#include "common/fleet/declaration.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/base/bytes.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "common/uplink/commands.h"
#include "common/uplink/names.h"

namespace edgelog::fleet {
namespace {

constexpr std::string_view declaration_prefix = "commands/";

bool read_id(const json::Object& fields, std::string_view name, Uuid& id) {
  const std::string bytes = text::from_hex(fields.text(name)).value_or("");
  if (bytes.size() != id.size()) return false;
  std::ranges::copy(as_bytes(bytes), id.begin());
  return true;
}

}  // namespace

std::string declaration_key(std::string_view topic) { return fmt::format("{}{}", declaration_prefix, topic); }

std::optional<std::string> declared_topic(std::string_view key) {
  if (!key.starts_with(declaration_prefix)) return std::nullopt;
  key.remove_prefix(declaration_prefix.size());
  return uplink::valid_event_topic(key) ? std::optional(std::string(key)) : std::nullopt;
}

std::string encode(const Declaration& declaration) {
  return json::Builder()
      .integer("v", 1)
      .text("topic_id", text::hex(as_text(Bytes(declaration.topic_id))))
      .text("handovers_id", text::hex(as_text(Bytes(declaration.handovers_id))))
      .integer("wait_ms", to_millis(declaration.wait))
      .integer("since_ms", declaration.since.value())
      .json();
}

std::optional<Declaration> decode_declaration(std::string_view value) {
  const auto fields = json::Object::parse(value);
  Declaration read;
  if (!fields || fields->integer("v") != 1 || !read_id(*fields, "topic_id", read.topic_id) ||
      !read_id(*fields, "handovers_id", read.handovers_id))
    return std::nullopt;
  const std::int64_t wait_ms = fields->integer("wait_ms");
  read.since = WallMillis{fields->integer("since_ms")};
  if (wait_ms < to_millis(command_wait_min) || wait_ms > to_millis(command_wait_max) || read.since.value() <= 0)
    return std::nullopt;
  read.wait = milliseconds(wait_ms);
  return read;
}

// With `early`, the final result replaces the early ones, and is the command.
std::optional<std::string> command_in(std::string_view value, const std::function<bool(std::string_view)>& has_header) {
  const bool early = has_header("edgelog.early");
  if (has_header("edgelog.again") || has_header("edgelog.correction") || (has_header("edgelog.replaces") && !early))
    return std::nullopt;
  const auto result = value.starts_with(R"({"window_start_ms":)") ? json::Object::parse(value) : std::nullopt;
  if (!result || !has_header("edgelog.query")) return std::string(value);
  if (result->is_true("retracted") || (early && !result->is_true("final"))) return std::nullopt;
  json::Builder command;
  for (const json::Field& field : *result)
    if (field.name != "window_start_ms" && field.name != "window_end_ms" && !(early && field.name == "final"))
      command.raw(field.name, field.value.raw);
  return command.json();
}

std::string command_fault(std::string_view key, std::string_view value) {
  constexpr std::size_t site_name_bytes_max = 64;
  const std::string_view site = site_of_command(key);
  if (site.empty() || site.size() + 1 >= key.size()) return "expected a key of the form SITE/DEVICE";
  if (!text::is_utf8(site)) return "expected a site in UTF-8 in the key";
  if (site.size() > site_name_bytes_max || key.size() - site.size() - 1 > uplink::command_device_bytes_max)
    return fmt::format("expected a site of at most {} bytes and a device of at most {} bytes in the key",
                       site_name_bytes_max, uplink::command_device_bytes_max);
  if (value.size() > uplink::command_bytes_max)
    return fmt::format("expected a value of at most {} bytes, got {}", uplink::command_bytes_max, value.size());
  return "";
}

bool is_said_by(const CommandOutcome& outcome, ProducerId producer) {
  return outcome.agent.empty() ? !is_agent_producer_id(producer) : uplink::belongs_to(producer, outcome.agent);
}

}  // namespace edgelog::fleet
