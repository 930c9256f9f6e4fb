// A forced or held door that stays open. Its alarm may only have been counted, so people hear of it after half an hour.
// The time runs from the first alarm of one opening, however often the controller repeats that.
#include "common/fleet/alarm_kinds.h"
#include "watch/alerts/alarms.h"

namespace edgelog::ops::watch {

// The door's closing ends the alarm of a held door, and leaves that of a forced one open.
void Alarms::note_door_closed(const Step& step, std::int64_t key_hash) {
  const auto found = sources_.find({key_hash, own_title({key_hash, std::string(forced_title)}, step)});
  if (found == sources_.end()) return;
  const Source& source = found->second;
  Notice* const alarm = open_alarm(source);
  if (!alarm || alarm->alarm.door_open_ms < 0) return;
  if (was_seen(step.event, step.origin, {source.place, source.offset, source.time_ms})) return;
  Life(*alarm).close_door();
  store(source);
}

bool Alarms::is_night_news(const Notice& onset, const Presences& sites, Now now) const {
  return onset.subject == forced_title && has_counted_repeats(onset) &&
         onset.alarm.arrival != AlarmFacts::Arrival::refilled && journal_.repeats().is_night_news(onset, now.wall_ms) &&
         sensing_.is_night_at(sites, onset.site, onset.since_ms);
}

void Alarms::tell_of_open_doors(Now now) {
  for (auto& [key, alarm] : journal_.notices()) {
    if (alarm.id == 0 || alarm.alarm.door_told || !has_stood_open(alarm, now.wall_ms)) continue;
    if (mutes_.would_hide_next(alarm, now.wall_ms)) continue;
    // A crash between the two records repeats the message. The other order would lose it.
    journal_.repeats().tell_now(alarm, telling(now));
    alarm.alarm.door_told = true;
    journal_.store(key);
  }
}

}  // namespace edgelog::ops::watch
