// The fields whose names say that they are alarms, or suggest it.
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {
namespace {

// Some controllers report an opened case once, and never that it is closed again.
bool is_pulse(const std::vector<json::Field>& fields, const AlarmKind& kind) {
  return std::ranges::any_of(fields, [&](const json::Field& field) {
    return says_momentary(field.name, field.value.text) || (field.name == "event" && field.value.text == kind.field &&
                                                            std::ranges::count(alarm_events, kind.field) > 0);
  });
}

// The names and words are those of Zigbee2MQTT's converters.
bool is_test_flag(const json::Field& field) {
  const auto& [name, value] = field;
  if (name != "test" && name != "self_test" && name != "self_test_result" && name != "test_mode") return false;
  return value.text == "checking" || value.text == "Checking" ||
         (name != "self_test_result" && meaning_of(value) == Meaning::on);
}

// A test does not excuse an opened case or a call for help.
bool has_self_test(const AlarmKind& kind) { return kind.field != "tamper" && kind.field != "duress"; }

constexpr std::string_view extra_path = "extra.";

bool is_flag(const json::Value& value) { return meaning_of(value) == Meaning::on || meaning_of(value) == Meaning::off; }

// The one reading of an event. Mappings repeat a numeric `state` as `value`.
bool is_plain_flag(const std::vector<json::Field>& fields, const json::Field& field) {
  const bool has_state = std::ranges::count(fields, "state", &json::Field::name) > 0;
  return field.name == (has_state ? "state" : "value") && is_flag(field.value);
}

// The alarm that a field suggests: by its name, by the end of a flag's name, or by a value as in {"event":"smoke"}.
const AlarmKind* alarm_in_field(const json::Field& field, bool in_extra) {
  const auto& [name, value] = field;
  if (value.raw.starts_with('{')) return nullptr;
  if (name == "event" && std::ranges::count(alarm_events, value.text) > 0) return nullptr;  // these raise an alarm
  if (name == "event" || name == "action" || name == "status" || name == "type")
    return value.kind == json::Kind::string ? alarm_in_title(value.text) : nullptr;
  const AlarmKind* kind = alarm_name_of(name).kind;
  if (!kind && is_flag(value)) kind = alarm_in_title(name);
  const bool is_amount = kind && kind->metered && is_number(value) && (in_extra || name.size() == 2);  // such as co: 0
  return is_amount ? nullptr : kind;
}

std::string key_below(std::string_view key, std::string_view name) {
  return std::string(detector_key(key)).append("/").append(name);
}

// Mappings that give each field a key of its own put its name there. Home Assistant has its kind of entity before that.
const AlarmKind* alarm_in_key(std::string_view key) {
  const std::string_view name = key.substr(key.rfind('/') + 1);
  if (name.find('.') != std::string_view::npos && !name.starts_with("binary_sensor.")) return nullptr;
  const AlarmKind* const kind = alarm_in_title(name);
  return kind && kind->field != "tamper" ? kind : nullptr;  // they send `tamper` beside the device's own field
}

}  // namespace

void Sensing::read_names(const Sighting& seen, const RuleMatches& rules) {
  const std::string_view key = seen.event.key();
  for (const json::Field& field : fields_) {
    const auto [kind, certain] = alarm_name_of(field.name);
    if (!kind || !certain) continue;
    if (!is_superseded(rules, key, {std::string(field.name), std::string(kind->title)}))
      read_flag(seen, field, *kind, has_rule_for(rules, key, field.name));
  }
  read_alarm_counter(seen, rules);
  read_similar(seen, rules, fields_, "");
}

// A nested flag may as well be a setting or a capability, so it raises nothing. A mapping may have sent the same
// under a key of its own, as it does for a channel.
void Sensing::read_similar(const Sighting& seen, const RuleMatches& rules, const std::vector<json::Field>& fields,
                           const std::string& path) {
  constexpr std::size_t path_bytes_max = 60;
  const std::string_view key = seen.event.key();
  for (const json::Field& field : fields) {
    if (path.empty() && alarm_name_of(field.name).certain) continue;
    const std::string name = path + std::string(field.name);
    const AlarmKind* kind = alarm_in_field(field, path == extra_path);
    if (!kind && path.empty() && is_plain_flag(fields, field)) kind = alarm_in_key(key);
    if (kind) {
      if (!has_rule_for(rules, key, name) && !has_working(key_below(key, field.name), *kind) &&
          !has_working(key_below(key, kind->field), *kind))
        suspect(seen, name, field.value, *kind);
    } else if (path != extra_path && name.size() <= path_bytes_max && field.value.kind == json::Kind::nested &&
               may_name_an_alarm(field.value.raw)) {
      read_similar(seen, rules, members_of(field.value), name + '.');
    }
  }
}

void Sensing::read_flag(const Sighting& seen, const json::Field& field, const AlarmKind& kind, bool has_rule) {
  using State = Detector::State;
  const Meaning meaning = meaning_of(field.value);
  if (meaning == Meaning::nothing) return;
  const std::string_view key = detector_key(seen.event.key());
  Detector& detector = detector_of(seen, key, {std::string(field.name), std::string(kind.title)});
  if (detector.reading && is_number(field.value)) return;
  if (meaning == Meaning::amount || meaning == Meaning::other) {
    const bool warns = !has_rule && (meaning == Meaning::other || !kind.metered);
    if (warns && !std::exchange(detector.unusable, true)) note_change(key, detector);
    if (meaning == Meaning::other) return;
    if (detector.state == State::on) seen.emit(seen.event, seen.origin, signal_of(key, detector, Signal::Says::unsure));
    detector.reading = true;
    detector.state = State::none;
    return note_change(key, detector);
  }
  follow_flag(seen, key, detector, field.value, kind);
}

bool Sensing::says_self_test() {
  return std::ranges::any_of(fields_, [this](const json::Field& field) {
    const bool may_hold_it = field.name == "extra" && field.value.raw.find("test") != std::string_view::npos;
    return is_test_flag(field) || (may_hold_it && std::ranges::any_of(members_of(field.value), is_test_flag));
  });
}

void Sensing::follow_flag(const Sighting& seen, std::string_view key, Detector& detector, const json::Value& value,
                          const AlarmKind& kind) {
  using State = Detector::State;
  const bool on = meaning_of(value) == Meaning::on, pulse = on && is_pulse(fields_, kind);
  const bool testing = has_self_test(kind) && !pulse && &detector != &unremembered_ && says_self_test();
  const Signal::Says says = pulse ? Signal::Says::happened : on ? Signal::Says::on : Signal::Says::off;
  const ReadingTime time = reading_time_of(seen.event, seen.now.wall_ms);
  const Novelty novelty = note_event(detector, seen.event, seen.origin, seen.now);
  if (novelty == Novelty::overtaken) {
    Signal overtaken = signal_of(key, detector, says);
    if (testing) overtaken.test_until_ms = seen.event.time_ms + self_test_ms;
    return follow_overtaken(seen, detector, std::move(overtaken), 0);
  }
  if (novelty == Novelty::seen) {
    if (seen.origin.place != detector.last_place) return;
    const bool was_stale = detector.state == State::on && time.is_own && time.at_ms < detector.order.newest_ms;
    if (on ? !testing : !was_stale) seen.emit(seen.event, seen.origin, signal_of(key, detector, says));
    return;
  }
  if (!put_in_order(seen, key, detector, on)) return;
  if (!on) note_all_clear(seen, detector, 0);
  if (on && !testing) follow_density(seen, key, detector);
  if (on && !pulse) note_alarming(seen, key, detector);
  if (testing != (detector.test_ms >= 0)) {
    detector.test_ms = testing ? detector.last_ms : unknown;
    note_change(key, detector);
  }
  if (detector.state == State::none && !seen.origin.stranger) withdraw_suspicion_of_channel(key);
  Signal signal = signal_of(key, detector, says);
  if (testing && !time.is_undated) signal.test_until_ms = detector.test_ms + self_test_ms;
  seen.emit(seen.event, seen.origin, signal);
  if (on && detector.state != State::on) detector.went_off_ms = std::max(detector.went_off_ms, time.at_ms);
  change_state(seen, key, detector, on ? State::on : State::quiet);
  if (on && !signal.was_on) follow_density(seen, key, detector);
  if (pulse) change_state(seen, key, detector, State::quiet);
}

// The event of a channel and that of its whole device may be read in either order.
void Sensing::withdraw_suspicion_of_channel(std::string_view key) {
  const std::size_t slash = key.rfind('/');
  const auto device = table_.by_key.find(key.substr(0, slash));
  if (slash == std::string_view::npos || device == table_.by_key.end()) return;
  for (Detector& detector : device->second)
    if (detector.rule == 0 && detector.field == std::string(extra_path).append(key.substr(slash + 1)) &&
        std::exchange(detector.unusable, false))
      note_change(device->first);
}

// Most detectors have a `tamper` too, so that does not explain a field that is only called `alarm`.
bool Sensing::has_working(std::string_view key, const AlarmKind& kind) const {
  const auto known = table_.by_key.find(key);
  return known != table_.by_key.end() && std::ranges::any_of(known->second, [&](const Detector& one) {
           if (one.state == Detector::State::none) return false;
           return &kind == &unnamed_alarm ? one.rule == 0 && one.title != find_alarm_kind("tamper")->title
                                          : one.title == kind.title;
         });
}

void Sensing::suspect(const Sighting& seen, const std::string& field, const json::Value& value, const AlarmKind& kind) {
  const Meaning meaning = meaning_of(value);
  if (meaning == Meaning::nothing) return;
  const std::string_view key = detector_key(seen.event.key());
  const bool covered = has_working(key, kind);
  if (covered && !unusable_.contains(std::string(key))) return;
  Detector& detector = detector_of(seen, key, {field, std::string(kind.title)});
  const bool reading = detector.reading || (kind.metered && meaning == Meaning::amount);
  const bool unusable = !covered && !reading;
  if (detector.reading == reading && detector.unusable == unusable) return;
  detector.reading = reading;
  detector.unusable = unusable;
  note_change(key, detector);
}

}  // namespace edgelog::ops::watch
