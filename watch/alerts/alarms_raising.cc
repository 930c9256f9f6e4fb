// What a new alarm says, and whether there is room for it.
#include <fmt/core.h>

#include "common/base/hash.h"
#include "ops/model/object.h"
#include "ops/model/scope.h"
#include "watch/alerts/alarms.h"

namespace edgelog::ops::watch {
namespace {

std::string alarm_id_of(const EventView& event, const Origin& origin, const Signal& signal) {
  const std::string channel = signal.channel > 0 ? fmt::format("{}/", signal.channel) : "";
  const std::string seed =
      fmt::format("{}/{}/{}/{}{}", origin.place, event.offset, event.time_ms, channel, signal.title);
  return fmt::format("{:016x}", fnv1a(seed + seed)).substr(0, 12);
}

// An agent says so of a state that was retained before it first listened.
bool says_age_unknown(const EventView& event) {
  if (event.value().find("age_unknown") == std::string_view::npos) return false;
  const auto fields = json::Object::parse(event.value());
  return fields && fields->is_true("age_unknown");
}

void note_doubts(Notice& alarm, const EventView& event, const Presences& sites, Now now) {
  AlarmFacts& facts = alarm.alarm;
  facts.undated = reading_time_of(event, now.wall_ms).is_undated || says_age_unknown(event);
  if (!facts.from_query || event.header("edgelog.absence").empty()) return;
  facts.evidence = AlarmFacts::Evidence::absence;
  const auto site = sites.find(alarm.site);
  if (site == sites.end()) return;
  if (!site->second.present) facts.evidence = AlarmFacts::Evidence::absence_at_unheard_site;
  facts.site_heard_ms = site->second.seen_ms;
}

}  // namespace

std::int64_t Alarms::agent_sender_of(const EventView& event) {
  return event.from_agent ? std::max<std::int64_t>(0, sender_of(event.producer)) : 0;
}

// The key of a query's result may be anything, such as a person, so only a known site is taken from it.
std::string_view Alarms::site_of_alarm(const EventView& event, const Presences& sites) {
  const std::string_view known = attribution_of(sites, event).site;
  return known.empty() && event.from_agent ? event.key().substr(0, std::min<std::size_t>(event.key().find('/'), 256))
                                           : known;
}

std::int64_t Alarms::time_of(const Step& step) {
  const ReadingTime time = reading_time_of(step.event, step.now.wall_ms);
  return step.signal.since_ms < 0 || time.is_undated ? time.at_ms : std::min(step.signal.since_ms, step.now.wall_ms);
}

Notice Alarms::new_alarm(const Step& step) const {
  constexpr std::size_t event_bytes_kept = 4096;
  constexpr std::int64_t clock_error_ms = 60'000;
  const auto& [event, origin, signal, sites, now] = step;
  const std::string site(site_of_alarm(event, sites));
  Notice alarm{
      std::string(alarm_kind), signal.title, "", time_of(step), alarm_id_of(event, origin, signal), site, origin.topic};
  alarm.labels = labels_of(sites, site);
  alarm.event = std::make_shared<const Event>(copy_event(event, event_bytes_kept));
  alarm.device = names_.text_for(site, *alarm.event, origin.topic);
  alarm.alarm = {event.partition,
                 origin.possible_repeat ? unknown : event.offset,
                 event.time_ms,
                 alarm_key_hash(event.key()),
                 agent_sender_of(event),
                 signal.from_query,
                 signal.personal,
                 signal.ends_itself,
                 origin.old};
  AlarmFacts& facts = alarm.alarm;
  facts.channel = signal.channel;
  facts.stranger = origin.stranger;
  if (origin.possible_repeat || signal.overtaken) facts.arrival = AlarmFacts::Arrival::possible_repeat;
  if (origin.refilled) facts.arrival = AlarmFacts::Arrival::refilled;
  if (!signal.key.empty() && signal.key != event.key()) facts.detector_hash = alarm_key_hash(signal.key);
  note_doubts(alarm, event, sites, now);
  if (signal.door_open && !signal.overtaken && !origin.possible_repeat) facts.door_open_ms = now.wall_ms;
  facts.test_until_ms = signal.test_until_ms;
  facts.follows_told = !signal.was_on && journal_.has_notified_of(alarm);
  facts.unmutable = facts.undated || event.time_ms > now.wall_ms + clock_error_ms || !mutes_.hides(alarm, now.wall_ms);
  return alarm;
}

void Alarms::raise(Source& source, const Step& step, Notice alarm) {
  ASSERT(!open_alarm(source));                               // A6
  ASSERT(!alarm.alarm.replaces() || alarm.alarm.unmutable);  // A5
  // Doors, limits and queries must leave room for the detectors.
  const bool detector =
      !alarm.alarm.from_query && std::ranges::count(alarm_kinds, alarm.subject, &AlarmKind::title) > 0;
  const bool is_full = site_alarms_[alarm.site] >= (detector ? 2 * site_alarms_max : site_alarms_max) ||
                       journal_.notices().size() >= (detector ? Journal::notices_max : Journal::notices_max / 4 * 3);
  if (is_full && !alarm.alarm.replaces()) {
    overfull_ = alarm.site;
    return;
  }
  ++site_alarms_[alarm.site];
  source.in_a_row = is_recent(source, step.now) ? source.in_a_row + 1 : 1;
  source.raised_ms = step.now.wall_ms;
  source.on_from_ms = source.on_until_ms = step.signal.window_ms;
  source.newest = std::string(alarm_prefix) + alarm.cause;
  journal_.notices()[source.newest] = std::move(alarm);
  store(source);
}

// The event says nothing about the present. So it is a happening on a channel of its own, which ends no other alarm.
void Alarms::add_dead_letter(const EventView& letter, Origin origin, const Presences& sites, Now now) {
  if (!letter.from_agent || letter.value().find("unresolved") == std::string_view::npos) return;
  const Object told = Object::parse(json_, letter.value());
  if (told.text("reason") != "unresolved") return;
  EventView event = letter;
  event.record.value = as_bytes(told.value("payload").text);
  origin.topic = told.text("stream");
  origin.possible_repeat = true;
  const auto emit = [&](const EventView& cause, const Origin& from, Signal signal) {
    if (signal.says != Signal::Says::on && signal.says != Signal::Says::happened) return;
    signal.says = Signal::Says::happened;
    signal.ends_itself = false;
    ++signal.channel;
    take({cause, from, signal, sites, now}, alarm_key_hash(signal.key.empty() ? cause.key() : signal.key));
  };
  sensing_.read(event, origin, sites, now, emit);
  for (const Signal& signal : signals_.read(event))
    if (!is_quieted(event, origin, signal)) emit(event, origin_of(event, origin, sites), signal);
}

}  // namespace edgelog::ops::watch
