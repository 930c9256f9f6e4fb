// Detectors that show a fire only by a number: a count of their alarms, or a density beside a flag that is stuck.
#include "common/text/numbers.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {

std::optional<json::Value> Sensing::find_amount(std::string_view name) {
  auto value = find_value(fields_, name);
  if (!value) value = find_value(fields_, std::string("extra.").append(name));
  return value && is_number(*value) && !value->text.starts_with('-') ? value : std::nullopt;
}

// wmbusmeters reports the smoke detectors of Ei and Qundis so. They count their tests separately.
void Sensing::read_alarm_counter(const Sighting& seen, const RuleMatches& rules) {
  const auto medium = std::ranges::find(fields_, std::string_view("medium"), &json::Field::name);
  if (medium == fields_.end() || medium->value.text != "smoke detector") return;
  const std::string_view key = seen.event.key();
  for (const char* name : {"alarm_counter", "smoke_alarm_counter"}) {
    const auto count = find_amount(name);
    const std::int64_t counted = count ? text::number_in<std::int64_t>(count->text, unknown) : unknown;
    const Detector fresh{std::string("extra.").append(name), std::string(find_alarm_kind("smoke")->title)};
    if (counted < 0 || counted > INT32_MAX || is_superseded(rules, key, fresh)) continue;
    Detector& detector = detector_of(seen, key, fresh);
    if (note_event(detector, seen.event, seen.origin, seen.now) != Novelty::newest) continue;
    // The lower count of an imported reading would make the next live one look like a fire.
    if (!put_in_order(seen, key, detector, false) && counted <= detector.alarms_counted) continue;
    change_state(seen, key, detector, Detector::State::quiet);
    const std::int64_t before = std::exchange(detector.alarms_counted, counted);
    if (counted != before) note_change(key, detector);
    if (before < 0 || counted <= before) continue;
    detector.went_off_ms = reading_time_of(seen.event, seen.now.wall_ms).at_ms;
    seen.emit(seen.event, seen.origin, signal_of(key, detector, Signal::Says::happened));
  }
}

// A fire's first message may still have the density that the hub had cached, so a short time at zero does not count.
void Sensing::follow_density(const Sighting& seen, std::string_view key, Detector& detector) {
  constexpr std::int64_t clean_ms_min = 5 * 60'000;
  if (detector.state != Detector::State::on || detector.effect != AlarmOrder::Effect::applies) return;
  std::optional<json::Value> density;
  for (const char* suffix : {"_density", "_concentration", "_value"})
    if (!density) density = find_amount(detector.field + suffix);
  const bool was_clean = detector.near_ms >= 0;
  if (!density || (meaning_of(*density) == Meaning::off) == was_clean) return;
  if (was_clean && seen.event.time_ms - detector.near_ms >= clean_ms_min)
    detector.effect = AlarmOrder::Effect::new_onset;
  detector.near_ms = was_clean ? unknown : detector.last_ms;
  note_change(key, detector);
}

}  // namespace edgelog::ops::watch
