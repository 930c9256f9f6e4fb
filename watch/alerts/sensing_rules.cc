// The fields for which people have set an alarm or a limit.
#include <fmt/core.h>

#include "common/json/repeats.h"
#include "common/json/writer.h"
#include "common/text/event_columns.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {
namespace {

// A value that stays just within its limit ends the alarm after this time.
constexpr std::int64_t near_limit_ms = 3'600'000;
// A site that has just returned counts as delivering a moment before its last events are in the log.
constexpr std::int64_t last_events_wait_ms = 3000;

// Nothing if the event has no other time than its record's.
std::optional<std::int64_t> own_time_of(const EventView& event) {
  text::TimeHeaders given;
  record::HeaderReader headers(event.record);
  for (record::HeaderView header; headers.next(header);)
    given.note(header.key, as_text(header.value.value_or(Bytes{})));
  const auto own_ms = text::event_times(event.time_ms, given).event_time;
  return own_ms == event.time_ms ? std::nullopt : own_ms;
}

// By the agent's clock. The age of a single reading may be the error of its device's clock, so it does not count.
std::int64_t start_of_wait(const Detector& detector) {
  const Stopwatch& stopwatch = detector.stopwatch;
  if (stopwatch.began_ms < 0) return detector.since_ms;
  return std::min(stopwatch.began_arrival_ms, detector.last_ms - stopwatch.held_ms);
}

// Some controllers say only `opened` and `closed`.
std::optional<json::Value> door_state_in(const std::vector<json::Field>& fields) {
  const std::optional<bool> open = read_door_event(fields).open;
  if (!open) return std::nullopt;
  const std::string_view word = *open ? "true" : "false";
  return json::Value{json::Kind::boolean, word, word};
}

// A door that nobody opens says nothing about its contact.
bool has_habit(const DeviceRule& rule) { return !rule.is_for_doors() && rule.alarm != DeviceRule::no_alarm; }

FieldHabit::Counts counts_of(const DeviceRule& rule) {
  return rule.test == DeviceRule::Test::when ? FieldHabit::of_flags : FieldHabit::of_limits;
}

}  // namespace

std::vector<json::Field> Sensing::members_of(const json::Value& nested) {
  static constexpr std::string_view positions[] = {"0", "1", "2",  "3",  "4",  "5",  "6",  "7",
                                                   "8", "9", "10", "11", "12", "13", "14", "15"};
  std::vector<json::Field> members;
  std::vector<json::Value> elements;
  if (!(nested.raw.starts_with('[') ? reader_.read_array(nested.raw, elements) : reader_.read(nested.raw, members)))
    return {};
  json::take_repeated(members);
  for (std::size_t i = 0; i < std::min(elements.size(), std::size(positions)); ++i)
    members.push_back({positions[i], elements[i]});
  return members;
}

std::optional<json::Value> Sensing::find_value(const std::vector<json::Field>& fields, std::string_view path) {
  for (const auto& [name, value] : fields)
    if (name == path) return value;
  for (const auto& [name, value] : fields)
    if (value.kind == json::Kind::nested && path.starts_with(name) && path.substr(name.size()).starts_with('.'))
      return find_value(members_of(value), path.substr(name.size() + 1));
  return std::nullopt;
}

void Sensing::apply(const Sighting& seen, const Rules::Entry& entry) {
  using RuleMatch = DeviceRule::RuleMatch;
  const DeviceRule& rule = entry.rule;
  const std::string_view key = seen.event.key(), field = rule.field_in(key);
  const auto value = rule.is_open_too_long() ? door_state_in(fields_) : find_value(fields_, field);
  if (!value) return note_absence(seen, entry);
  const RuleMatch match = rule.alarm == DeviceRule::no_alarm ? RuleMatch::nothing : rule.evaluate(*value);
  if (match != RuleMatch::alarming && table_.by_key.size() >= DetectorTable::quiet_rule_keys_max &&
      !table_.by_key.contains(key))
    return;
  Detector& detector = detector_of(seen, key, {std::string(field), rule.title(), entry.id});
  if (has_habit(rule) && detector.habit.note_presence(counts_of(rule))) note_change(key, detector);
  if (match == RuleMatch::nothing) return;
  const Novelty novelty = note_event(detector, seen.event, seen.origin, seen.now);
  if (novelty == Novelty::overtaken && match != RuleMatch::unusable &&
      (match != RuleMatch::near || detector.state != Detector::State::on)) {
    const Signal::Says says = match == RuleMatch::alarming ? Signal::Says::on : Signal::Says::off;
    follow_overtaken(seen, detector, signal_of(key, detector, says), rule.for_ms);
  }
  if (novelty != Novelty::newest) return;
  // A sensor that says "error" once has still got a limit that works. A flag's other word may be its alarm.
  const bool is_limit = rule.test != DeviceRule::Test::when;
  const bool unusable = match == RuleMatch::unusable ? !is_limit || detector.state == Detector::State::none
                                                     : !is_limit && detector.unusable;
  if (std::exchange(detector.unusable, unusable) != unusable) note_change(key, detector);
  if (match == RuleMatch::unusable) return;
  // The stopwatch judges the older readings of a wait, and of a backlog that comes newest first.
  const bool is_timed = rule.for_ms > 0 && (detector.state != Detector::State::on || detector.order.past_ms >= 0);
  if (!put_in_order(seen, key, detector, match == RuleMatch::alarming) && !is_timed) return;
  follow_match(seen, detector, rule, match);
  keep_waiting_value(seen, key, detector, *value);
}

// A device may send other fields to other topics, and those are read in any order.
void Sensing::note_absence(const Sighting& seen, const Rules::Entry& entry) {
  const auto known = table_.by_key.find(seen.event.key());
  if (known == table_.by_key.end() || seen.origin.stranger || seen.origin.possible_repeat) return;
  for (Detector& detector : known->second) {
    const bool counts = detector.rule == entry.id && detector.topic == seen.origin.topic;
    if (counts && seen.event.time_ms >= detector.last_ms && detector.habit.note_absence(counts_of(entry.rule), fields_))
      note_change(known->first);
  }
}

void Sensing::keep_waiting_value(const Sighting& seen, std::string_view key, const Detector& detector,
                                 const json::Value& value) {
  constexpr std::size_t value_bytes_max = 256;
  const auto wait = waiting_.find(key);
  if (wait == waiting_.end() || detector.state != Detector::State::waiting) return;
  if (detector.offset == seen.event.offset && value.raw.size() <= value_bytes_max)
    wait->second.values[{detector.rule, detector.field}] =
        fmt::format("{{{}:{}}}", json::quoted(detector.field), value.raw);
}

std::optional<Stopwatch::Lap> Sensing::time_reading(const Sighting& seen, Detector& detector, const DeviceRule& rule,
                                                    bool alarming) {
  // A stranger's detector is not remembered, so its wait would never end.
  if (rule.for_ms == 0 || seen.origin.stranger) {
    const std::int64_t at_ms = reading_time_of(seen.event, seen.now.wall_ms).at_ms;
    return Stopwatch::Lap{at_ms, at_ms, alarming};
  }
  Stopwatch& stopwatch = detector.stopwatch;
  const Stopwatch before = stopwatch;
  const std::int64_t arrival_ms = std::max<std::int64_t>(0, detector.last_ms);
  const auto lap = stopwatch.take({own_time_of(seen.event).value_or(arrival_ms), arrival_ms, alarming}, rule.for_ms);
  if (stopwatch.began_ms != before.began_ms || stopwatch.behind_ms > before.behind_ms)
    note_change(seen.event.key(), detector);
  // As long as the readings make progress, they tell better than our clock when the time has elapsed.
  if (const auto wait = waiting_.find(seen.event.key()); wait != waiting_.end() && stopwatch.held_ms > before.held_ms)
    wait->second.due_since_ms = unknown;
  return lap;
}

// A value holds until the next one comes, so a backlog raises the alarms that its events would have raised one by one.
void Sensing::follow_match(const Sighting& seen, Detector& detector, const DeviceRule& rule,
                           DeviceRule::RuleMatch match) {
  using State = Detector::State;
  const std::string_view key = seen.event.key();
  const bool alarming = match == DeviceRule::RuleMatch::alarming;
  const auto lap = time_reading(seen, detector, rule, alarming);
  if (!lap) return;
  if (alarming && rule.for_ms == 0) note_alarming(seen, key, detector);
  if (alarming && detector.state < State::waiting) change_state(seen, key, detector, State::waiting);
  const bool elapsed = detector.state == State::waiting && lap->elapsed;
  if (elapsed && !alarming) raise_waiting(std::string(key), detector, lap->began_ms, seen.origin.old, seen.emit);
  if (alarming && (elapsed || detector.state == State::on)) {
    Signal signal = signal_of(key, detector, Signal::Says::on);
    if (elapsed) signal.since_ms = detector.went_off_ms = lap->began_ms;
    seen.emit(seen.event, seen.origin, signal);
    change_state(seen, key, detector, State::on);
    if (std::exchange(detector.near_ms, unknown) >= 0) note_change(key, detector);
  }
  if (alarming) return;
  if (match == DeviceRule::RuleMatch::near && detector.state == State::on) {
    if (detector.near_ms < 0) {
      detector.near_ms = detector.last_ms;
      note_change(key, detector);
    }
    if (detector.last_ms - detector.near_ms < near_limit_ms) return;
  }
  note_all_clear(seen, detector, rule.for_ms);
  Signal signal = signal_of(key, detector, Signal::Says::off);
  signal.since_ms = lap->at_ms;
  seen.emit(seen.event, seen.origin, signal);
  change_state(seen, key, detector, State::quiet);
}

// The alarm points to the event with which the wait began.
void Sensing::raise_waiting(const std::string& key, Detector& detector, std::int64_t began_ms, bool old,
                            const Emit& emit) {
  const std::string value = waiting_[key].values[{detector.rule, detector.field}];
  const EventView cause{PartitionIndex{static_cast<std::int32_t>(detector.partition)},
                        detector.offset,
                        detector.event_ms,
                        {.key = as_bytes(key), .value = as_bytes(value)},
                        true,
                        ProducerId{detector.sender > 0 ? detector.sender << 32 : -1}};
  Signal signal = signal_of(key, detector, Signal::Says::on);
  signal.since_ms = detector.went_off_ms = began_ms;
  emit(cause, {detector.topic, detector.place, old}, signal);
  detector.state = Detector::State::on;
  note_change(key);
}

// Version 0.6 let a detector without a rule wait for the end of its self-test.
std::vector<Detector*> Sensing::overdue(const std::string& key, const Presences& sites, Now now) {
  const auto site = sites.find(known_site_of(sites, key));
  const bool delivers = site != sites.end() && site->second.present;
  std::vector<Detector*> all;
  for (Detector& detector : table_.by_key.at(key)) {
    // An intruder may cut the link, so an opening does not wait for its site.
    if ((delivers && detector.has_overtaken_wait()) || awaits_release(detector)) all.push_back(&detector);
    if (detector.state != Detector::State::waiting) continue;
    if (detector.rule == 0 && now.wall_ms - detector.test_ms >= self_test_ms) all.push_back(&detector);
    if (detector.rule == 0 || !delivers) continue;
    for (const Rules::Entry* entry : table_.rules.matching(key, detector.topic))
      if (entry->id == detector.rule && now.wall_ms - start_of_wait(detector) >= entry->rule.for_ms)
        all.push_back(&detector);
  }
  return all;
}

void Sensing::pass(const Presences& sites, Now now, const Emit& emit) {
  if (now.steady_ms < next_pass_ms_) return;
  next_pass_ms_ = now.steady_ms + 1000;
  std::vector<std::string> due;
  for (auto& [key, wait] : waiting_) {
    if (overdue(key, sites, now).empty())
      wait.due_since_ms = unknown;
    else if (wait.due_since_ms < 0)
      wait.due_since_ms = now.steady_ms;
    else if (now.steady_ms - wait.due_since_ms >= last_events_wait_ms)
      due.push_back(key);
  }
  for (const std::string& key : due) {
    for (Detector* detector : overdue(key, sites, now)) settle_overtaken(key, *detector, emit);
    for (Detector* detector : overdue(key, sites, now))
      raise_waiting(key, *detector, start_of_wait(*detector), false, emit);
  }
}

}  // namespace edgelog::ops::watch
