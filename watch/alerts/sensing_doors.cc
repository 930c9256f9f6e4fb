// The rules that raise an alarm for any entry during certain hours. An entry is that somebody is let in, or that the
// door opens without a reader or an exit button having just released it. So a card and its opening are one entry.
#include "common/text/time_bounds.h"
#include "ops/model/building.h"
#include "ops/model/happened.h"
#include "watch/alerts/sensing.h"

namespace edgelog::ops::watch {
namespace {

constexpr std::int64_t release_ms = 30'000;

// An Axis controller does not say which door a reader or button belongs to, so it releases any one of its doors.
bool releases_any_door(const std::vector<json::Field>& fields) {
  const auto extra = std::ranges::find(fields, std::string_view("extra"), &json::Field::name);
  const auto has = [&](std::string_view text) { return extra->value.raw.find(text) != std::string_view::npos; };
  return extra != fields.end() && (has("AccessControl/AccessGranted") || has("Door/State/"));
}

bool is_exit(const DoorEvent& event) {
  return event.kind == DoorEvent::Kind::exit_button ||
         (event.kind == DoorEvent::Kind::badge && event.direction == "out");
}

// An entry at an uncertain time may have been at any minute within its bounds, and without them at any time.
// A rule without a zone goes by UTC, and has a fault.
bool may_be_within(const Hours& hours, MinuteOfDay minute_of_day, const EventView& entry, const Happened& time) {
  constexpr std::int64_t minute_ms = 60'000, day_ms = 86'400'000;
  if (!minute_of_day) minute_of_day = [](std::int64_t at_ms) { return static_cast<int>(at_ms % day_ms / minute_ms); };
  if (!time.uncertain) return hours.contains(minute_of_day(time.at_ms));
  text::BoundHeaders given;
  record::HeaderReader headers(entry.record);
  for (record::HeaderView header; headers.next(header);)
    given.note(header.key, as_text(header.value.value_or(Bytes{})));
  const auto bounds = given.bounds(time.arrival_ms);
  if (!bounds || bounds->latest_ms - bounds->earliest_ms >= day_ms) return true;
  for (std::int64_t minute = bounds->earliest_ms / minute_ms; minute <= bounds->latest_ms / minute_ms; ++minute)
    if (hours.contains(minute_of_day(minute * minute_ms))) return true;
  return false;
}

}  // namespace

// The site's label is read for each entry, so a rule for many sites follows the clock of each.
MinuteOfDay Sensing::clock_of(const Presence* site, const std::string& own_zone) const {
  for (const std::string& zone : {site && site->labels ? zone_of(*site->labels) : "", own_zone})
    if (MinuteOfDay minute_of_day = zones_ ? zones_(zone) : nullptr) return minute_of_day;
  return {};
}

bool Sensing::is_night_at(const Presences& sites, std::string_view site, std::int64_t at_ms) const {
  const auto found = sites.find(site);
  const MinuteOfDay minute_of_day = found == sites.end() ? nullptr : clock_of(&found->second, "");
  return minute_of_day && Hours{}.contains(minute_of_day(at_ms));
}

// Each reader or button has at most one release, and the oldest is used first.
bool Sensing::use_release(const Sighting& seen, std::int64_t at_ms) {
  const std::string_view door = door_key_of(seen.event.key());
  const bool any_door = releases_any_door(fields_) && std::ranges::count(door, '/') > 1;
  const std::string_view first = any_door ? door.substr(0, door.rfind('/') + 1) : door;
  Detector* oldest = nullptr;
  std::string_view oldest_key;
  for (auto at = table_.by_key.lower_bound(first);
       at != table_.by_key.end() && (any_door ? at->first.starts_with(first) : at->first == door); ++at) {
    for (Detector& one : at->second) {
      if (one.released_ms < 0 || std::abs(at_ms - one.released_ms) > release_ms) continue;
      if (oldest && oldest->released_ms <= one.released_ms) continue;
      oldest = &one;
      oldest_key = at->first;
    }
  }
  if (!oldest) return false;
  oldest->released_ms = unknown;
  note_change(oldest_key);
  return true;
}

// Unlike a limit on a field of that name, a rule for entries notes no events.
bool awaits_release(const Detector& detector) {
  return detector.field == DeviceRule::entry_field && detector.last_offset < 0 && detector.has_overtaken_wait();
}

bool Sensing::may_be_released_elsewhere(const Sighting& seen) const {
  const auto door = table_.by_key.find(door_key_of(seen.event.key()));
  return door != table_.by_key.end() && std::ranges::any_of(door->second, [&](const Detector& one) {
           return one.field == Detector::door_field && one.place > 0 && one.place != seen.origin.place;
         });
}

// Whoever has come in must not be able to excuse that with the exit button, so the release must be the earlier one.
bool Sensing::excuse_opening(std::string_view door, std::int64_t at_ms) {
  bool excused = false;
  for (auto at = table_.by_key.lower_bound(door); at != table_.by_key.end() && at->first.starts_with(door); ++at)
    for (Detector& one : at->second) {
      if (!awaits_release(one) || door_key_of(at->first) != door) continue;
      const auto is_released = [&](const OtherPartition& other) {
        return other.onset.at_ms >= at_ms && other.onset.at_ms - at_ms <= release_ms;
      };
      if (std::erase_if(one.others, is_released) == 0) continue;
      note_change(at->first);
      excused = true;
    }
  return excused;
}

// A door of which nothing is known counts as closed and not released, so it errs towards an alarm.
bool Sensing::follow_door(const Sighting& seen, const DoorEvent& event, std::int64_t at_ms) {
  using Kind = DoorEvent::Kind;
  const bool is_request = event.kind == Kind::badge || event.kind == Kind::exit_button;
  // Its own alarm may be turned off, or only counted. A door that has closed again was open all the same.
  if (event.kind == Kind::forced) {
    DoorEvent opening = event;
    opening.kind = Kind::opened;
    return !event.open || follow_door(seen, opening, at_ms) || !*event.open;
  }
  if (is_request ? event.result == "denied" : !event.open) return false;
  const std::string_view key = door_key_of(seen.event.key());
  Detector& door = detector_of(seen, key, {Detector::door_field, ""});
  const Novelty novelty = note_event(door, seen.event, seen.origin, seen.now);
  if (novelty == Novelty::seen) return false;
  if (is_request) {
    door.released_ms = &door != &unremembered_ && excuse_opening(key, at_ms) ? unknown : at_ms;
    door.place = seen.origin.place;
    note_change(key, door);
    return !is_exit(event);
  }
  bool was_open = door.open;
  if (novelty == Novelty::overtaken) {
    std::int64_t& open_until_ms = other_partition(door, seen.origin.place).alarming_until_ms;
    was_open = seen.event.time_ms <= std::exchange(open_until_ms, *event.open ? door.last_ms : unknown);
  }
  // A request says nothing about the contact, so the contact's newest event sets the state even behind one.
  if (novelty == Novelty::newest || seen.event.time_ms >= door.since_ms) {
    was_open = std::exchange(door.open, *event.open);
    door.since_ms = std::min(seen.event.time_ms, seen.now.wall_ms);
    door.topic = seen.origin.topic;
  }
  if (was_open == *event.open && event.kind != Kind::opened) return false;
  note_change(key, door);
  // A door that is held open was opened before, and has an alarm of its own.
  if (!*event.open || event.kind == Kind::held_open) return false;
  return &door == &unremembered_ || !use_release(seen, at_ms);
}

void Sensing::apply_entry_rules(const Sighting& seen, const RuleMatches& rules, const Presences& sites) {
  const bool has_rule = std::ranges::any_of(rules, is_for_entries);
  if (!has_rule && !releases_any_door(fields_)) return;
  const DoorEvent event = read_door_event(fields_);
  if (has_rule ? !event.proves_door() : !is_exit(event)) return;
  const std::string_view key = seen.event.key();
  const Happened time = when_happened(seen.event);
  const bool entered = follow_door(seen, event, time.at_ms);
  const bool waits = entered && event.kind != DoorEvent::Kind::badge && !seen.origin.old && !time.uncertain &&
                     may_be_released_elsewhere(seen);
  const auto found = sites.find(known_site_of(sites, key));
  const Presence* const site = found == sites.end() ? nullptr : &found->second;
  for (const Rules::Entry* entry : rules) {
    if (!is_for_entries(entry)) continue;
    const DeviceRule& rule = entry->rule;
    Detector& detector = detector_of(seen, key, {rule.field, rule.title(), entry->id});
    const bool alarming = entered && may_be_within(rule.hours(), clock_of(site, rule.zone), seen.event, time);
    change_state(seen, key, detector, Detector::State::quiet);
    if (!alarming) continue;
    settle_overtaken(std::string(key), detector, seen.emit);  // Only one opening waits, and alarms keep their order.
    if (waits && &detector != &unremembered_) {
      other_partition(detector, seen.origin.place).onset = onset_in(seen.event, seen.origin, seen.now, release_ms);
      note_change(key);
      continue;
    }
    Signal signal = signal_of(key, detector, Signal::Says::happened);
    signal.since_ms = time.at_ms;
    detector.went_off_ms = std::max(detector.went_off_ms, time.at_ms);
    seen.emit(seen.event, seen.origin, signal);
    note_change(key, detector);
  }
}

}  // namespace edgelog::ops::watch
