// The fields for which people have set an alarm or a limit.
#include <fmt/core.h>

#include "cli/watch/alerts/sensing.h"
#include "common/json/writer.h"

namespace edgelog::cli {
namespace {

// A value that stays just within its limit ends the alarm after this time.
constexpr std::int64_t near_limit_ms = 3'600'000;
// A site that has just returned counts as delivering a moment before its last events are in the log.
constexpr std::int64_t last_events_wait_ms = 3000;

}  // namespace

std::vector<json::Field> Sensing::members_of(const json::Value& nested) {
  static constexpr std::string_view positions[] = {"0", "1", "2",  "3",  "4",  "5",  "6",  "7",
                                                   "8", "9", "10", "11", "12", "13", "14", "15"};
  std::vector<json::Field> members;
  std::vector<json::Value> elements;
  if (!(nested.raw.starts_with('[') ? reader_.read_array(nested.raw, elements) : reader_.read(nested.raw, members)))
    return {};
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
  using Verdict = DeviceRule::Verdict;
  const DeviceRule& rule = entry.rule;
  const std::string_view key = seen.event.key(), field = rule.field_in(key);
  const auto value = find_value(fields_, field);
  if (!value) return;
  const Verdict verdict = rule.alarm == DeviceRule::no_alarm ? Verdict::nothing : rule.judge(*value);
  if (verdict != Verdict::alarming && table_.by_key.size() >= DetectorTable::quiet_rule_keys_max &&
      !table_.by_key.contains(key))
    return;
  Detector& detector = detector_of(seen, key, {std::string(field), rule.title(), entry.id});
  if (verdict == Verdict::nothing || !take_if_newer(detector, seen.event, seen.origin, seen.now)) return;
  // A sensor that says "error" once has still got a limit that works. A flag's other word may be its alarm.
  const bool is_limit = rule.test != DeviceRule::Test::when;
  const bool unusable = verdict == Verdict::unusable ? !is_limit || detector.state == Detector::State::none
                                                     : !is_limit && detector.unusable;
  if (std::exchange(detector.unusable, unusable) != unusable) note_change(key, detector);
  if (verdict == Verdict::unusable) return;
  follow_verdict(seen, detector, rule, verdict);
  if (const auto wait = waiting_.find(key); wait != waiting_.end() && detector.state == Detector::State::waiting) {
    constexpr std::size_t value_bytes_max = 256;
    wait->second.due_since_ms = unknown;
    if (detector.offset == seen.event.offset && value->raw.size() <= value_bytes_max)
      wait->second.values[entry.id] = fmt::format("{{{}:{}}}", json::quoted(field), value->raw);
  }
}

// A value holds until the next one comes, so a backlog raises the alarms that its events would have raised one by one.
void Sensing::follow_verdict(const Sighting& seen, Detector& detector, const DeviceRule& rule,
                             DeviceRule::Verdict verdict) {
  using State = Detector::State;
  const std::string_view key = seen.event.key();
  const bool alarming = verdict == DeviceRule::Verdict::alarming;
  if (alarming && detector.state < State::waiting) change_state(seen, key, detector, State::waiting);
  // A stranger's detector is not remembered, so its wait would never end.
  const bool at_once = rule.for_ms == 0 || seen.origin.stranger;
  const bool elapsed =
      detector.state == State::waiting && (at_once || detector.last_ms - detector.since_ms >= rule.for_ms);
  if (elapsed && !alarming) raise_waiting(std::string(key), detector, seen.origin.old, seen.emit);
  if (alarming && (elapsed || detector.state == State::on)) {
    Signal signal = signal_of(key, detector, Signal::Says::on);
    if (elapsed) signal.since_ms = detector.went_off_ms = detector.since_ms;
    seen.emit(seen.event, seen.origin, signal);
    change_state(seen, key, detector, State::on);
    if (std::exchange(detector.near_ms, unknown) >= 0) note_change(key, detector);
  }
  if (alarming) return;
  if (verdict == DeviceRule::Verdict::near && detector.state == State::on) {
    if (detector.near_ms < 0) {
      detector.near_ms = detector.last_ms;
      note_change(key, detector);
    }
    if (detector.last_ms - detector.near_ms < near_limit_ms) return;
  }
  seen.emit(seen.event, seen.origin, signal_of(key, detector, Signal::Says::off));
  change_state(seen, key, detector, State::quiet);
}

// The alarm points to the event with which the wait began.
void Sensing::raise_waiting(const std::string& key, Detector& detector, bool old, const Emit& emit) {
  const std::string value = waiting_[key].values[detector.rule];
  const EventView cause{PartitionIndex{static_cast<std::int32_t>(detector.partition)},
                        detector.offset,
                        detector.event_ms,
                        {.key = as_bytes(key), .value = as_bytes(value)},
                        true,
                        ProducerId{detector.sender > 0 ? detector.sender << 32 : -1}};
  Signal signal = signal_of(key, detector, Signal::Says::on);
  signal.since_ms = detector.since_ms;
  emit(cause, {detector.topic, detector.place, old}, signal);
  detector.state = Detector::State::on;
  detector.went_off_ms = detector.since_ms;
  note_change(key);
}

std::vector<Detector*> Sensing::overdue(const std::string& key, Now now) {
  std::vector<Detector*> all;
  for (Detector& detector : table_.by_key.at(key)) {
    if (detector.state != Detector::State::waiting) continue;
    for (const Rules::Entry* entry : table_.rules.matching(key, detector.topic))
      if (entry->id == detector.rule && now.wall_ms - detector.since_ms >= entry->rule.for_ms) all.push_back(&detector);
  }
  return all;
}

void Sensing::pass(const Presences& sites, Now now, const Emit& emit) {
  if (now.steady_ms < next_pass_ms_) return;
  next_pass_ms_ = now.steady_ms + 1000;
  std::vector<std::string> due;
  for (auto& [key, wait] : waiting_) {
    const auto site = sites.find(known_site_of(sites, key));
    if (site == sites.end() || !site->second.present || overdue(key, now).empty())
      wait.due_since_ms = unknown;
    else if (wait.due_since_ms < 0)
      wait.due_since_ms = now.steady_ms;
    else if (now.steady_ms - wait.due_since_ms >= last_events_wait_ms)
      due.push_back(key);
  }
  for (const std::string& key : due)
    for (Detector* detector : overdue(key, now)) raise_waiting(key, *detector, false, emit);
}

}  // namespace edgelog::cli
