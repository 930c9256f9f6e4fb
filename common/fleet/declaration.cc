#include "common/fleet/declaration.h"

#include <fmt/core.h>

#include "common/fleet/command_key.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/results.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "common/uplink/commands.h"
#include "common/uplink/names.h"

namespace edgelog::fleet {
namespace {

constexpr std::string_view declaration_prefix = "commands/";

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
      .text("topic_id", topic_id_text(declaration.topic_id))
      .text("handovers_id", topic_id_text(declaration.handovers_id))
      .integer("wait_ms", to_millis(declaration.wait))
      .integer("since_ms", declaration.since.value())
      .integer("end_epoch", declaration.end.epoch.value())
      .integer("end_offset", declaration.end.offset.value())
      .boolean("again", declaration.again)
      .json();
}

std::optional<Declaration> decode_declaration(std::string_view value) {
  const auto fields = json::Object::parse(value);
  if (!fields || fields->integer("v") != 1) return std::nullopt;
  const auto topic_id = read_topic_id(fields->text("topic_id"));
  const auto handovers_id = read_topic_id(fields->text("handovers_id"));
  const std::int64_t wait_ms = fields->integer("wait_ms"), since_ms = fields->integer("since_ms");
  if (!topic_id || !handovers_id || wait_ms < to_millis(command_wait_min) || wait_ms > to_millis(command_wait_max) ||
      since_ms <= 0)
    return std::nullopt;
  const LogPosition end{LeaderEpoch{static_cast<std::int32_t>(fields->integer("end_epoch"))},
                        Offset{fields->integer("end_offset")}};
  return Declaration{*topic_id, *handovers_id,           milliseconds(wait_ms), WallMillis{since_ms},
                     end,       fields->is_true("again")};
}

std::string encode_command_secret(std::string_view secret) {
  return json::Builder().integer("v", 1).text("secret", text::hex(secret)).json();
}

std::string decode_command_secret(std::string_view value) {
  const auto fields = json::Object::parse(value);
  return fields && fields->integer("v") == 1 ? text::from_hex(fields->text("secret")).value_or("") : "";
}

// With `early`, the final result replaces the early ones, and is the command.
std::optional<std::string> command_in(std::string_view value, const std::function<bool(std::string_view)>& has_header) {
  const bool early = has_header(text::early_header);
  if (has_header(text::again_header) || has_header("edgelog.refill") || has_header(text::correction_header) ||
      (has_header(text::replaces_header) && !early))
    return std::nullopt;
  const auto result = text::window_of(value) ? json::Object::parse(value) : std::nullopt;
  if (!result || !has_header(text::query_header)) return std::string(value);
  if (result->is_true("retracted") || (early && !result->is_true("final"))) return std::nullopt;
  json::Builder command;
  for (const json::Field& field : *result)
    if (field.name != "window_start_ms" && field.name != "window_end_ms" && !(early && field.name == "final"))
      command.raw(field.name, field.value.raw);
  return command.json();
}

std::string command_fault(std::string_view key, std::string_view value) {
  const std::string fault = command_fault_at(site_of_command(key), key, value);
  const bool fits_a_shorter_site =
      !key.ends_with('/') && command_fault_at(key.substr(0, key.find('/')), key, value).empty();
  return fits_a_shorter_site ? "" : fault;
}

std::string command_fault_at(std::string_view site, std::string_view key, std::string_view value) {
  constexpr std::size_t site_name_bytes_max = 64;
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
