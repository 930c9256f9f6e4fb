#include "ops/model/losses.h"

#include "common/uplink/names.h"
#include "ops/model/announcements.h"
#include "ops/model/format.h"
#include "ops/model/missed_events.h"
#include "ops/model/object.h"
#include "ops/model/site_register.h"

namespace edgelog::ops {
namespace {

constexpr std::pair<std::string_view, std::string_view> gap_reasons[] = {
    {"overflow", "Agent log full: oldest events dropped"},
    {"age", "Older than the maximum age of the stream"},
    {"full", "Stream full: new events rejected"},
    {"refused", "Rejected by the broker"},
    {"unresolved", "Sent, but delivery cannot be confirmed"},
    {"erased", "Sent to a topic that was erased since"},
    {"log_went_back", "Lost by the broker after it stored them"},
    {"deleted", "Deleted with their topic"},  // A site's coverage has it in place of log_went_back.
    {"log_lost", "Corrupted on the agent's disk"},
    {"source_hole", "Missing in the device's sequence: lost, unless it sent them later"},
    {"ring_lost", "Overwritten on the device before the agent read them"},
    {"confirmed_before", "Acknowledged to the device by a previous agent log"},
    {"queue_overflow", "Dropped by the site's MQTT server: raise its max_queued_messages"},
    {"unread", "Still waiting in a socket when the agent stopped with a full stream"},
    {"replaced", "The box was replaced, and its backlog never came"},
};

std::int64_t gap_size(const Object& gap) {
  if (gap.count("count") > 0) return gap.count("count");
  for (const auto& [first, last] : {std::pair{"first", "last"}, {"source_first", "source_last"}})
    if (gap.count(first) >= 0 && gap.count(last) >= gap.count(first)) return gap.count(last) - gap.count(first) + 1;
  return 0;
}

// The reasons that queries and connectors give may quote the record, so they are left in their topic.
LossCause cause_in_value(const std::string& topic, const Object& told) {
  if (!told.text("query").empty())
    return {topic, "query", told.text("query"), told.text("topic"),
            told.has("from_ms") ? "results are in doubt" : "rejected by the query"};
  const bool of_input = told.text("stream").empty() || (told.text("stream") == "*" && told.has("input"));
  return {topic, "agent", told.text("agent"), told.text(of_input ? "input" : "stream"), told.text("reason")};
}

LossCause cause_in_headers(const std::string& topic, const EventView& record) {
  const auto header = [&](const std::string& name) {
    return std::string(record.header("__connect.errors." + name).substr(0, 256));
  };
  return {topic, "connector", header("connector.name"), header("topic"), "rejected by the connector"};
}

void extend_run(LossTally& tally, std::int64_t noticed_ms) {
  constexpr std::int64_t pause_ms_max = 2 * 3'600'000;
  const std::int64_t pause_ms = noticed_ms - tally.last_ms;
  if (pause_ms < -pause_ms_max) return;  // Partitions are read in turn.
  const bool begins = tally.records == 0 || pause_ms > pause_ms_max;
  tally.run_records = begins ? 1 : tally.run_records + 1;
  tally.run_pause_ms_max = begins ? 0 : std::max(tally.run_pause_ms_max, pause_ms);
}

void count_loss(LossTally& tally, std::int64_t events, std::int64_t noticed_ms) {
  extend_run(tally, noticed_ms);
  if (tally.records++ == 0) tally.first_ms = noticed_ms;
  tally.events += events;
  if (events == 0) ++tally.uncounted;
  tally.last_ms = std::max(tally.last_ms, noticed_ms);
}

void tally_loss(std::map<LossCause, LossTallies>& tallies, const LossCause& cause, std::int64_t events,
                std::int64_t noticed_ms, const SiteRegister* sites) {
  const bool has_room = tallies.size() < Losses::causes_max || tallies.contains(cause);
  LossTallies& own = has_room ? tallies[cause] : tallies[{cause.topic, "", "(others)"}];
  count_loss(own.all, events, noticed_ms);
  const Assignment* const serving = sites ? sites->present(cause.name) : nullptr;
  if (!serving || noticed_ms < serving->since_ms) return;
  if (own.at_site.first_ms < serving->since_ms) own.at_site = {};
  count_loss(own.at_site, events, noticed_ms);
}

void tally_hole(std::map<LossCause, LossTallies>& tallies, const SourceHoles::Hole& hole, const SiteRegister* sites) {
  tally_loss(tallies, {std::string(uplink::gaps_topic), "agent", hole.agent, hole.input, "source_hole"}, hole.events(),
             hole.at_ms, sites);
}

// Each gap is a cause of its own, since a later record of it replaces the earlier one.
void tally_missed(std::map<LossCause, LossTallies>& tallies, const EventView& record, std::int64_t noticed_ms) {
  const auto missed = missed_events_in(record);
  if (!missed) return;
  const LossCause cause{workers_topic, "connector", missed->sink, missed->topic,
                        fmt::format("deleted before the sink read them, from offset {} of partition {}",
                                    missed->first_offset, missed->partition)};
  tallies.erase(cause);
  tally_loss(tallies, cause, missed->count, noticed_ms, nullptr);
}

}  // namespace

bool is_dead_letter_topic(std::string_view topic) {
  return topic.starts_with("edgelog.") && topic.ends_with(".dead-letters");
}

bool LossCause::is_gap() const { return topic == uplink::gaps_topic || topic == workers_topic; }

std::string LossCause::explanation() const {
  for (const auto& [code, text] : gap_reasons)
    if (is_gap() && code == reason) return std::string(text);
  return reason.empty() ? "Unknown" : label(reason);
}

void Losses::add(const std::string& topic, const EventView& record, std::int64_t noticed_ms,
                 const SiteRegister* sites) {
  if (topic == workers_topic) return tally_missed(tallies_, record, noticed_ms);
  const bool as_json = topic == uplink::gaps_topic || topic == uplink::dead_letter_topic;
  const Object told = Object::parse(reader_, as_json ? record.value() : "{}");
  const LossCause cause = as_json ? cause_in_value(topic, told) : cause_in_headers(topic, record);
  if (!cause.is_gap() || !holes_.take(cause.name, record.producer, told, noticed_ms))
    tally_loss(tallies_, cause, cause.is_gap() ? gap_size(told) : 1, noticed_ms, sites);
  if (const auto hole = holes_.take_excess()) tally_hole(tallies_, *hole, sites);
}

void Losses::forget(const std::string& topic) {
  std::erase_if(tallies_, [&](const auto& entry) { return entry.first.topic == topic; });
  if (topic == uplink::gaps_topic) holes_ = {};
}

std::vector<Loss> Losses::all(const SiteRegister* sites) const {
  std::map<LossCause, LossTallies> tallies = tallies_;
  for (const SourceHoles::Hole& hole : holes_.open()) tally_hole(tallies, hole, sites);
  std::vector<Loss> losses;
  losses.reserve(tallies.size());
  for (const auto& [cause, tally] : tallies) losses.push_back({cause, tally.all, tally.at_site});
  return losses;
}

}  // namespace edgelog::ops
