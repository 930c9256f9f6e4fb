// The rules that raise an alarm for any entry during certain hours.
#include "ops/model/building.h"
#include "ops/model/happened.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {
namespace {

// An Axis controller does not say which door a reader or button belongs to, so it releases any one of its doors.
std::string_view released_key(std::string_view key, const std::vector<json::Field>& fields) {
  const auto extra = std::ranges::find(fields, std::string_view("extra"), &json::Field::name);
  const auto has = [&](std::string_view text) { return extra->value.raw.find(text) != std::string_view::npos; };
  if (extra == fields.end() || !(has("AccessControl/AccessGranted") || has("Door/State/"))) return key;
  const std::string_view part = door_key_of(key);
  return part.substr(0, part.rfind('/'));
}

}  // namespace

// The site's label is read for each entry, so a rule for many sites follows the clock of each.
int Sensing::minute_at_site(const Presence* site, const DeviceRule& rule, std::int64_t at_ms) const {
  for (const std::string& zone : {site && site->labels ? zone_of(*site->labels) : "", rule.zone})
    if (const MinuteOfDay minute_of_day = zones_ ? zones_(zone) : nullptr) return minute_of_day(at_ms);
  return static_cast<int>(at_ms / 60'000 % 1440);
}

void Sensing::apply_entry_rules(const Sighting& seen, const RuleMatches& rules, const Presences& sites) {
  const auto is_for_entries = [](const Rules::Entry* entry) { return entry->rule.test == DeviceRule::Test::entry; };
  const bool has_rule = std::ranges::any_of(rules, is_for_entries);
  if (!has_rule && !seen.event.key().ends_with("/button")) return;
  const DoorEvent event = read_door_event(fields_);
  const std::string_view key = seen.event.key(), released = released_key(key, fields_);
  if (has_rule ? !event.proves_door() : (event.kind != DoorEvent::Kind::exit_button || released == key)) return;
  const Happened time = when_happened(seen.event);
  // A stranger's exit button must not excuse the opening of the site's own door.
  DoorEntries of_stranger;
  const bool entered = (seen.origin.stranger ? of_stranger : entries_).take(released, event, time.at_ms);
  const auto found = sites.find(known_site_of(sites, key));
  const Presence* const site = found == sites.end() ? nullptr : &found->second;
  for (const Rules::Entry* entry : rules) {
    if (!is_for_entries(entry)) continue;
    const DeviceRule& rule = entry->rule;
    Detector& detector = detector_of(seen, key, {rule.field, rule.title(), entry->id});
    // An entry at an uncertain time may have been at night.
    const bool alarming = entered && (time.uncertain || rule.hours().contains(minute_at_site(site, rule, time.at_ms)));
    if (!take_if_newer(detector, seen.event, seen.origin, seen.now)) {
      // An event of another topic has overtaken it. Only a request at a reader is an entry whatever came before it.
      if (alarming && event.kind == DoorEvent::Kind::badge && detector.last_place != seen.origin.place)
        seen.emit(seen.event, seen.origin, signal_of(key, detector, Signal::Says::happened));
      continue;
    }
    change_state(seen, key, detector, Detector::State::quiet);
    // The stopwatch runs while a contact is open. It is stored, so a repeated "open" is no entry after a restart.
    const bool was_open = detector.stopwatch.began_ms >= 0;
    if (event.open && *event.open != was_open) {
      detector.stopwatch.began_ms = *event.open ? detector.last_ms : unknown;
      note_change(key, detector);
    }
    if (was_open && event.kind >= DoorEvent::Kind::contact) continue;
    if (!alarming) continue;
    Signal signal = signal_of(key, detector, Signal::Says::happened);
    signal.since_ms = detector.went_off_ms = time.at_ms;
    seen.emit(seen.event, seen.origin, signal);
    note_change(key, detector);
  }
}

}  // namespace edgelog::ops::watch
