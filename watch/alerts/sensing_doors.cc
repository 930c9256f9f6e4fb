// The rules that raise an alarm for any entry during certain hours.
#include "ops/model/building.h"
#include "ops/model/happened.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {

// The site's label is read for each entry, so a rule for many sites follows the clock of each.
int Sensing::minute_at_site(const Presence* site, const DeviceRule& rule, std::int64_t at_ms) const {
  for (const std::string& zone : {site && site->labels ? zone_of(*site->labels) : "", rule.zone})
    if (const MinuteOfDay minute_of_day = zones_ ? zones_(zone) : nullptr) return minute_of_day(at_ms);
  return static_cast<int>(at_ms / 60'000 % 1440);
}

void Sensing::apply_entry_rules(const Sighting& seen, const RuleMatches& rules, const Presences& sites) {
  const auto is_for_entries = [](const Rules::Entry* entry) { return entry->rule.test == DeviceRule::Test::entry; };
  if (std::ranges::none_of(rules, is_for_entries)) return;
  const DoorEvent event = read_door_event(fields_);
  if (!event.proves_door()) return;
  const std::string_view key = seen.event.key();
  const Happened time = when_happened(seen.event);
  // A stranger's exit button must not excuse the opening of the site's own door.
  DoorEntries of_stranger;
  const bool entered = (seen.origin.stranger ? of_stranger : entries_).take(key, event, time.at_ms);
  const auto found = sites.find(known_site_of(sites, key));
  const Presence* const site = found == sites.end() ? nullptr : &found->second;
  for (const Rules::Entry* entry : rules) {
    if (!is_for_entries(entry)) continue;
    const DeviceRule& rule = entry->rule;
    Detector& detector = detector_of(seen, key, {rule.field, rule.title(), entry->id});
    if (!take_if_newer(detector, seen.event, seen.origin, seen.now)) continue;
    change_state(seen, key, detector, Detector::State::quiet);
    // An entry at an uncertain time may have been at night.
    if (!entered || !(time.uncertain || rule.hours().contains(minute_at_site(site, rule, time.at_ms)))) continue;
    Signal signal = signal_of(key, detector, Signal::Says::happened);
    signal.since_ms = detector.went_off_ms = time.at_ms;
    seen.emit(seen.event, seen.origin, signal);
    note_change(key, detector);
  }
}

}  // namespace edgelog::ops::watch
