// The fields whose names say that they are alarms, or suggest it.
#include "cli/watch/alerts/sensing.h"

namespace edgelog::cli {
namespace {

// Some controllers report an opened case once, and never that it is closed again.
bool is_pulse(const std::vector<json::Field>& fields) {
  return std::ranges::any_of(fields, [](const json::Field& field) {
    return (field.name == "event" && field.value.text == "tamper") ||
           (field.name == "state" && field.value.text == "Pulse");
  });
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
  for (const json::Field& field : fields_) {
    const auto [kind, certain] = alarm_name_of(field.name);
    if (certain) continue;
    if (field.value.raw.starts_with('{'))
      read_nested(seen, rules, field, std::string(field.name));
    else if (kind && !has_rule_for(rules, key, field.name))
      suspect(seen, std::string(field.name), field.value, *kind);
  }
}

// A nested flag may as well be a setting or a capability, so it raises nothing. What a mapping has left in `extra`
// under a similar name, it has either judged to be no alarm or sent under a key of its own.
void Sensing::read_nested(const Sighting& seen, const RuleMatches& rules, const json::Field& outer,
                          const std::string& path) {
  constexpr std::size_t path_bytes_max = 60;
  std::vector<json::Field> fields;
  if (path.size() > path_bytes_max || !may_name_an_alarm(outer.value.raw) || !reader_.read(outer.value.raw, fields))
    return;
  for (const json::Field& field : fields) {
    const AlarmKind* const kind = path == "extra" ? find_alarm_kind(field.name) : alarm_name_of(field.name).kind;
    const std::string name = path + '.' + std::string(field.name);
    if (field.value.raw.starts_with('{')) {
      if (path != "extra" && path.find('.') == std::string::npos) read_nested(seen, rules, field, name);
    } else if (kind && !has_rule_for(rules, seen.event.key(), name)) {
      if (path != "extra" || !kind->metered || !is_number(field.value)) suspect(seen, name, field.value, *kind);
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
  const bool on = meaning == Meaning::on, pulse = on && kind.field == "tamper" && is_pulse(fields_);
  seen.emit(seen.event, seen.origin,
            signal_of(key, detector,
                      pulse ? Signal::Says::happened
                      : on  ? Signal::Says::on
                            : Signal::Says::off));
  if (!take_if_newer(detector, seen.event, seen.origin, seen.now)) return;
  if (on && detector.state != State::on) detector.went_off_ms = detector.last_ms;
  change_state(seen, key, detector, on ? State::on : State::quiet);
  if (pulse) change_state(seen, key, detector, State::quiet);
}

void Sensing::suspect(const Sighting& seen, const std::string& field, const json::Value& value, const AlarmKind& kind) {
  const Meaning meaning = meaning_of(value);
  if (meaning == Meaning::nothing) return;
  const std::string_view key = detector_key(seen.event.key());
  const auto works = [&](const Detector& one) { return one.title == kind.title && one.state != Detector::State::none; };
  const auto known = table_.by_key.find(key);
  const bool covered = known != table_.by_key.end() && std::ranges::any_of(known->second, works);
  if (covered && !unusable_.contains(known->first)) return;
  Detector& detector = detector_of(seen, key, {field, std::string(kind.title)});
  const bool reading = detector.reading || (kind.metered && meaning == Meaning::amount);
  const bool unusable = !covered && !reading;
  if (detector.reading == reading && detector.unusable == unusable) return;
  detector.reading = reading;
  detector.unusable = unusable;
  note_change(key, detector);
}

}  // namespace edgelog::cli
