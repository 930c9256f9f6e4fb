#include "gateway/bridge/command_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/fleet/declaration.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/strings.h"

namespace edgelog::gateway {
namespace {

std::string_view text_of(const std::optional<Bytes>& bytes) { return as_text(bytes.value_or(Bytes{})); }

uplink::Correlation correlation_of(const record::RecordView& view) {
  record::HeaderReader headers(view);
  for (record::HeaderView header; headers.next(header);)
    if (uplink::is_correlation(header.key, text_of(header.value)))
      return {std::string(header.key), std::string(text_of(header.value))};
  return {};
}

}  // namespace

std::optional<LoggedCommand> read_command(const Tail::Record& record) {
  if (is_agent_producer_id(record.batch.producer_id)) return std::nullopt;
  auto value = fleet::command_in(text_of(record.view.value), [&](std::string_view name) {
    return record::find_header(record.view, name).has_value();
  });
  if (!value) return std::nullopt;
  return LoggedCommand{{record.topic, record.batch.leader_epoch, record.offset, record.time},
                       std::string(text_of(record.view.key)),
                       std::move(*value),
                       correlation_of(record.view)};
}

std::optional<LoggedOutcome> read_logged_outcome(const Tail::Record& record) {
  auto outcome = fleet::read_outcome(text_of(record.view.value));
  if (!outcome || !fleet::is_said_by(*outcome, record.batch.producer_id)) return std::nullopt;
  return LoggedOutcome{std::move(outcome->id)};
}

std::optional<SiteAssignment> read_assignment(std::string_view key, std::string_view value) {
  static constexpr std::array<std::string_view, 4> origins{"assumed", "report", "upgrade", "command"};
  if (text::take_until(key, '/') != register_mark) return std::nullopt;
  const std::string_view agent = text::take_until(key, '/');
  const auto fields = agent.empty() || key.empty() ? std::nullopt : json::Object::parse(value);
  if (!fields) return std::nullopt;
  const auto origin = std::ranges::find(origins, fields->value("origin").text);
  const int weight = origin == origins.end() ? 1 : static_cast<int>(origin - origins.begin());
  return SiteAssignment{
      std::string(agent), std::string(key), fields->is_true("ended"), {weight, fields->integer("since_ms")}};
}

std::string handover_key(const Handover& handover, WallMillis wall) {
  return fmt::format("{}/{}/{}/{}/{}", handover.channel.site, handover.channel.topic, handover.holder.run.value(),
                     handover.through.offset.value(), wall.value());
}

std::string handover_json(const Handover& handover) {
  return json::Builder()
      .integer("v", 1)
      .text("topic", handover.channel.topic)
      .text("site", handover.channel.site)
      .text("agent", handover.holder.agent)
      .integer("run", handover.holder.run.value())
      .integer("declared_ms", handover.through.declared.value())
      .integer("epoch", handover.through.epoch.value())
      .integer("offset", handover.through.offset.value())
      .json();
}

std::optional<Handover> read_handover(std::string_view value) {
  const auto fields = json::Object::parse(value);
  if (!fields || fields->integer("v") != 1) return std::nullopt;
  return Handover{
      {fields->text("topic"), fields->text("site")},
      {fields->text("agent"), uplink::RunId{fields->integer("run")}},
      {WallMillis{fields->integer("declared_ms")}, LeaderEpoch{static_cast<std::int32_t>(fields->integer("epoch"))},
       Offset{fields->integer("offset")}}};
}

}  // namespace edgelog::gateway
