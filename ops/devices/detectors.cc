#include "ops/devices/detectors.h"

#include <fmt/core.h>

#include <set>

#include "common/base/hash.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

constexpr std::string_view detector_states[] = {"none", "quiet", "waiting", "on"};

// The one list of a detector's stored numbers, for writing and reading.
void visit_detector_numbers(auto& detector, auto number) {
  number("rule", detector.rule);
  number("went_off_ms", detector.went_off_ms);
  number("near_ms", detector.near_ms);
  number("since_ms", detector.since_ms);
  number("place", detector.place);
  number("partition", detector.partition);
  number("offset", detector.offset);
  number("event_ms", detector.event_ms);
  number("sender", detector.sender);
  number("last_place", detector.last_place);
  number("last_offset", detector.last_offset);
  number("last_ms", detector.last_ms);
  number("test_ms", detector.test_ms);
  number("mark_ms", detector.order.newest_ms);
  number("past_ms", detector.order.past_ms);
  number("cleared_ms", detector.order.cleared_ms);
  number("newest_ms", detector.stopwatch.newest_ms);
  number("overrules_until_ms", detector.stopwatch.overrules_until_ms);
  number("began_ms", detector.stopwatch.began_ms);
  number("began_arrival_ms", detector.stopwatch.began_arrival_ms);
  number("elapsed_ms", detector.stopwatch.elapsed_ms);
  number("quiet_ms", detector.quiet_ms);
  number("unquiet_until_ms", detector.unquiet_until_ms);
  number("alarms_counted", detector.alarms_counted);
  number("released_ms", detector.released_ms);
  number("presences", detector.habit.presences);
  number("familiar", detector.habit.familiar);
}

void visit_partition_numbers(auto& other, auto number) {
  number("place", other.place);
  number("last_offset", other.last_offset);
  number("last_ms", other.last_ms);
  number("alarming_until_ms", other.alarming_until_ms);
}

void visit_onset_numbers(auto& onset, auto number) {
  number("at_ms", onset.at_ms);
  number("for_ms", onset.for_ms);
  number("partition", onset.partition);
  number("offset", onset.offset);
  number("event_ms", onset.event_ms);
  number("sender", onset.sender);
}

OtherPartition::Onset decode_onset(json::Reader& reader, std::string_view text) {
  if (text.empty()) return {};
  const Object told(reader, text);
  OtherPartition::Onset onset{.topic = told.text("topic")};
  visit_onset_numbers(onset, [&](std::string_view name, std::int64_t& number) { number = told.count(name); });
  return onset;
}

void put_onset(Document& out, std::string_view member, const OtherPartition::Onset& onset) {
  if (onset.at_ms < 0) return;
  out.put_object(member, [&] {
    out.put("topic", onset.topic);
    visit_onset_numbers(onset, [&](std::string_view name, std::int64_t number) { out.put(name, number); });
  });
}

OtherPartition decode_other_partition(json::Reader& reader, const Object& told) {
  OtherPartition other;
  visit_partition_numbers(other, [&](std::string_view name, std::int64_t& number) { number = told.count(name); });
  other.onset = decode_onset(reader, told.value("onset").raw);
  other.repeat = decode_onset(reader, told.value("repeat").raw);
  return other;
}

Detector decode_detector(json::Reader& reader, const Object& told) {
  Detector detector{told.text("field"), told.text("title", 512)};
  const auto* const state = std::ranges::find(detector_states, told.value("state").text);
  if (state != std::end(detector_states)) detector.state = static_cast<Detector::State>(state - detector_states);
  detector.reading = told.is_true("reading");
  detector.unusable = told.is_true("unusable");
  detector.open = told.is_true("open");
  detector.habit.missing = told.is_true("missing");
  detector.topic = told.text("topic");
  for (const json::Value& other : told.array("others", Detector::others_max))
    detector.others.push_back(decode_other_partition(reader, Object(reader, other.raw)));
  visit_detector_numbers(detector, [&](std::string_view name, std::int64_t& number) { number = told.count(name); });
  if (detector.order.newest_ms < 0) detector.order.newest_ms = mark_of_arrival(detector.since_ms);
  Stopwatch& stopwatch = detector.stopwatch;
  stopwatch.behind_ms =
      std::max<std::int64_t>(0, told.count("behind_ms")) - std::max<std::int64_t>(0, told.count("ahead_ms"));
  if (detector.state == Detector::State::waiting && detector.rule != 0 && stopwatch.began_ms < 0)
    stopwatch.began_ms = stopwatch.began_arrival_ms = detector.since_ms;
  return detector;
}

}  // namespace

bool Detector::has_overtaken_wait() const {
  return std::ranges::any_of(others, [](const OtherPartition& other) { return other.onset.for_ms > 0; });
}

std::string_view Detector::state_name() const {
  if (habit.missing && state != State::on) return "missing";
  return unusable && state != State::on ? "unusable" : detector_states[static_cast<std::size_t>(state)];
}

std::string_view detector_key(std::string_view event_key) {
  constexpr std::string_view action = "/action";
  if (event_key.ends_with(action) && std::ranges::count(event_key, '/') > 1) event_key.remove_suffix(action.size());
  return event_key;
}

std::string warning_cause(std::string_view key, const Detector& detector) {
  return fmt::format("{:016x}", fnv1a(fmt::format("{}\n{}", key, detector.field)));
}

void DetectorTable::read(json::Reader& reader, const EventView& record) {
  rules.read(reader, record);
  if (!record.key().starts_with(detectors_prefix)) return;
  const std::string key(record.key().substr(detectors_prefix.size(), key_bytes_max));
  by_key.erase(key);
  if (by_key.size() >= keys_max) return;
  const Object told = Object::parse(reader, record.value());
  for (const json::Value& one : told.array("detectors", key_detectors_max))
    by_key[key].push_back(decode_detector(reader, Object(reader, one.raw)));
}

std::string detectors_row(const std::vector<Detector>& detectors) {
  return document([&](Document& out) {
    const auto put_known = [&out](std::string_view name, std::int64_t number) {
      if (number >= 0) out.put(name, number);
    };
    out.put("v", 1);
    out.put_rows("detectors", detectors, [&](const Detector& detector) {
      out.put("field", detector.field);
      out.put("title", detector.title);
      out.put("state", detector_states[static_cast<std::size_t>(detector.state)]);
      if (detector.reading) out.put("reading", true);
      if (detector.unusable) out.put("unusable", true);
      if (detector.open) out.put("open", true);
      if (detector.habit.missing) out.put("missing", true);
      out.put("topic", detector.topic);
      if (const std::int64_t behind_ms = detector.stopwatch.behind_ms; behind_ms != 0)
        out.put(behind_ms > 0 ? "behind_ms" : "ahead_ms", std::abs(behind_ms));
      visit_detector_numbers(detector, put_known);
      if (detector.others.empty()) return;
      out.put_rows("others", detector.others, [&](const OtherPartition& other) {
        visit_partition_numbers(other, put_known);
        put_onset(out, "onset", other.onset);
        put_onset(out, "repeat", other.repeat);
      });
    });
  });
}

void add_detector_rows(const DetectorTable& table, std::string_view key, std::vector<DetectorRow>& rows) {
  const auto found = table.by_key.find(key);
  if (found == table.by_key.end()) return;
  for (const Detector& detector : found->second) {
    if (!detector.is_listed()) continue;
    DetectorRow row{found->first, detector};
    if (detector.rule != 0)
      for (const Rules::Entry* entry : table.rules.matching(key, detector.topic))
        if (entry->id == detector.rule)
          row = {found->first, detector, entry->rule.condition(), entry->rule.devices, entry->rule.by};
    rows.push_back(std::move(row));
  }
}

void describe(Document& out, const DetectorRow& row) {
  out.put("key", row.key);
  out.put("kind", row.detector.title);
  out.put("field", row.detector.field);
  out.put("state", row.detector.state_name());
  out.put("went_off_ms", row.detector.went_off_ms);
  out.put("rule", row.condition);
  out.put("set_by", row.by);
}

std::vector<DeviceRule> idle_rules(const DetectorTable& table) {
  std::set<std::int64_t> used;
  for (const auto& [key, detectors] : table.by_key)
    for (const Detector& detector : detectors) used.insert(detector.rule);
  std::vector<DeviceRule> idle;
  for (const auto& [key, entry] : table.rules.all())
    if (!used.contains(entry.id)) idle.push_back(entry.rule);
  std::ranges::sort(idle, {}, [](const DeviceRule& rule) { return std::tie(rule.devices, rule.field, rule.test); });
  return idle;
}

}  // namespace edgelog::ops
