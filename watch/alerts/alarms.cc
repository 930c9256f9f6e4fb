#include "watch/alerts/alarms.h"

#include <fmt/core.h>

#include "common/fleet/alarm_kinds.h"
#include "common/refill/lost_reads.h"
#include "ops/model/scope.h"

namespace edgelog::ops::watch {
namespace {

using Arrival = AlarmFacts::Arrival;

// A device may report one field in several topics, but the results of two queries have nothing in common.
std::string source_title(const std::string& title, bool from_query, const std::string& topic, std::int64_t channel) {
  return from_query ? topic + '/' + title : channel > 0 ? fmt::format("{}/{}", channel, title) : title;
}

std::string stranger_title(const std::string& title, std::int64_t sender) {
  return fmt::format("{}\n{}", title, sender);
}

// The sites "campus" and "campus/b" can both have the key "campus/b/hall". The longer name gets sources of its own.
std::string title_at_site(const std::string& title, std::string_view site, std::int64_t sender) {
  return sender > 0 && site.find('/') != std::string_view::npos ? fmt::format("{}\n/{}", title, site) : title;
}

// The agent that raised the alarm is gone, and nobody knows what its device has said since.
bool is_orphaned(const Notice& alarm, ProducerId producer, const Presences& sites) {
  const auto site = sites.find(alarm.site);
  if (site == sites.end() || !is_agent_producer_id(producer) || sender_of(producer) == alarm.alarm.sender) return false;
  const auto sender = std::ranges::find(site->second.senders, alarm.alarm.sender, &Presence::Sender::id);
  return alarm.alarm.sender > 0 && (sender == site->second.senders.end() || !sender->connected);
}

// Some detectors never send their all-clear, and Zigbee2MQTT repeats their last state. An alarm that stayed open would
// hide the next fire. A leak may well last for days.
bool is_stuck(const Notice& alarm, const EventView& event, Now now) {
  constexpr std::int64_t stuck_after_ms = 86'400'000;
  return alarm.is_in_air() && alarm.is_still_on() && !alarm.alarm.from_query &&
         std::min(event.time_ms, now.wall_ms) - alarm.alarm.raised_ms >= stuck_after_ms;
}

bool is_outdated(const Notice& alarm, const EventView& event, const Presences& sites, Now now) {
  return is_stuck(alarm, event, now) || is_orphaned(alarm, event.producer, sites);
}

AlarmFacts::Succession succession_of(const Notice& earlier, const Signal& signal, const EventView& event, Now now) {
  using Succession = AlarmFacts::Succession;
  if (earlier.id == 0) return Succession::none;
  return signal.says == Signal::Says::on && is_stuck(earlier, event, now) ? Succession::replaces_stuck
                                                                          : Succession::replaces;
}

// What happens now must not be a mere count in an alarm that came with an old date.
bool is_live_after_history(const Notice& next, const Notice& earlier, Now now) {
  constexpr std::int64_t live_ms = 60'000, history_ms = 3'600'000;
  if (earlier.alarm.arrival == Arrival::refilled && next.alarm.arrival == Arrival::first) return true;
  return now.wall_ms - next.since_ms < live_ms &&
         std::min(earlier.alarm.event_ms, now.wall_ms) - earlier.since_ms > history_ms;
}

// An outage delivers yesterday's false alarm together with tonight's break-in, which must keep its own time.
bool follows_quiet_hours(const Notice& next, const Notice& earlier, Now now) {
  const AlarmFacts& facts = next.alarm;
  return facts.arrival == Arrival::first && !facts.from_query && !facts.old &&
         std::min(facts.event_ms, now.wall_ms) - earlier.alarm.last_ms >= Series::door_quiet_ms;
}

// Nothing says that the last happening is over, so a state that follows it is news too.
bool is_state_after_happening(const Signal& signal, const Notice& newest) {
  return !signal.from_query && signal.ends_itself && !newest.alarm.ends_itself;
}

// Whether an alarm that has ended with this event lay within its device's self-test.
bool was_self_test(const Notice& alarm, const EventView& event) {
  return alarm.id == 0 && event.time_ms < alarm.alarm.test_until_ms &&
         alarm.ended_ms - alarm.since_ms < Sensing::self_test_ms;
}

// Whoever took it has seen it clear, and may have left. In a backlog, only the events know how long it was clear.
bool returns_after_taker(const Notice& alarm, const EventView& event, Now now) {
  constexpr std::int64_t clear_ms = 30'000;
  const AlarmFacts& facts = alarm.alarm;
  return alarm.is_urgent() && !facts.taken_by.empty() && stage_of(alarm) == Stage::calming &&
         std::max(std::abs(now.wall_ms - facts.off_ms), event.time_ms - facts.last_ms) >= clear_ms;
}

// The alarm that replaces that of an open door is about the same opening.
void inherit_open_door(AlarmFacts& next, const Notice& earlier) {
  if (!earlier.open || earlier.alarm.door_open_ms < 0 || next.door_open_ms < 0) return;
  next.door_open_ms = earlier.alarm.door_open_ms;
  next.door_told = earlier.alarm.door_told;
}

// Version 0.8 did not note since when a door stood open.
void adopt_held_door(Notice& alarm) {
  AlarmFacts& facts = alarm.alarm;
  if (is_door_alarm(alarm) && facts.ends_itself && stage_of(alarm) == Stage::told && facts.door_open_ms < 0 &&
      facts.reach == AlarmFacts::Reach::programs)
    facts.door_open_ms = facts.raised_ms;
}

std::string_view source_key_of(const EventView& event, const Signal& signal) {
  return signal.key.empty() ? event.key() : signal.key;
}

}  // namespace

Alarms::Alarms(Journal& journal, const Mutes& mutes, std::int64_t calm_ms)
    : journal_(journal), mutes_(mutes), calm_ms_(calm_ms) {
  for (auto& [key, notice] : journal_.notices()) {
    adopt_held_door(notice);
    const AlarmFacts& facts = notice.alarm;
    Source& source = sources_[source_name_of(notice)];
    const Notice* other = journal_.find(source.newest);
    const auto rank = [](const Notice& one) { return std::tuple(one.open, one.alarm.last_ms, one.alarm.last_offset); };
    if (other && rank(*other) > rank(notice)) continue;
    source = {key,
              facts.last_place,
              facts.last_offset,
              facts.last_ms,
              notice.ended_by == "ack" ? 0 : facts.in_a_row,
              facts.raised_ms,
              facts.window_ms,
              facts.window_ms,
              facts.window_ms};
    source.order.newest_ms =
        facts.told_ms < 0 ? mark_of_arrival(notice.since_ms) : ReadingTime{notice.since_ms}.mark_ms();
  }
}

Alarms::SourceName Alarms::source_name_of(const Notice& notice) {
  const AlarmFacts& facts = notice.alarm;
  const std::string title = source_title(notice.subject, facts.from_query, notice.topic, facts.channel);
  return {facts.source_hash(),
          facts.stranger ? stranger_title(title, facts.sender) : title_at_site(title, notice.site, facts.sender)};
}

Notice* Alarms::open_alarm(const Source& source) {
  Notice* notice = journal_.find(source.newest);
  return notice && notice->open ? notice : nullptr;
}

bool Alarms::is_recent(const Source& source, Now now) const {
  return source.raised_ms >= 0 && std::abs(now.wall_ms - source.raised_ms) < 2 * calm_ms_;
}

// A rule with a time names an earlier event as its cause, and has not kept how that arrived.
Sensing::Emit Alarms::taker(const Presences& sites, Now now, Arrival arrival) {
  return [this, &sites, now, arrival](const EventView& event, Origin origin, const Signal& signal) {
    origin.refilled = arrival == Arrival::refilled;
    take({event, origin, signal, sites, now}, alarm_key_hash(source_key_of(event, signal)));
    // Version 0.5 kept a second alarm under KEY/action, which may still be open.
    if (signal.says == Signal::Says::off && signal.channel == 0 && !sources_.empty())
      take({event, origin, signal, sites, now}, alarm_key_hash(std::string(signal.key) + "/action"));
  };
}

bool Alarms::is_quieted(const EventView& event, const Origin& origin, const Signal& signal) const {
  return !signal.from_query && signal.says != Signal::Says::off &&
         sensing_.table().rules.quiet(event.key(), origin.topic, signal.title);
}

// The alarms of the field `event` have no detector that a new rule would retire. A state of tampering has one.
void Alarms::end_quieted(Now now) {
  for (auto& [name, source] : sources_) {
    const Notice* const alarm = open_alarm(source);
    if (!alarm || !has_counted_repeats(*alarm) || alarm->alarm.channel > 0 || alarm->is_still_on() || !alarm->event)
      continue;
    if (sensing_.table().rules.quiet(alarm->event->key.value_or(""), alarm->topic, alarm->subject))
      end(source, now.wall_ms, Ending::rule, now);
  }
}

void Alarms::apply_changed_rules(Now now) {
  if (sensing_.has_changed_rules()) end_quieted(now);
  sensing_.apply_changed_rules([&](std::string_view key, const Signal& signal) {
    const SourceName plain{alarm_key_hash(key), source_title(signal.title, false, "", signal.channel)};
    for (auto at = sources_.lower_bound(plain); at != sources_.end() && at->first.first == plain.first; ++at) {
      const std::string& title = at->first.second;
      const bool of_rule = title == plain.second || title.starts_with(plain.second + '\n');
      if (!of_rule || !open_alarm(at->second)) continue;
      end(at->second, now.wall_ms, Ending::rule, now);
      at->second.offset = at->second.time_ms = unknown;  // If the limit is set again, it judges the same event anew.
    }
  });
}

void Alarms::pass_time(const Presences& sites, Now now) { sensing_.pass(sites, now, taker(sites, now)); }

void Alarms::try_new_limits(const EventView& event, const Origin& origin, const Presences& sites, Now now) {
  sensing_.try_new_limits(event, origin, sites, now, taker(sites, now));
}

void Alarms::add(const EventView& event, const Origin& read_from, const Presences& sites, Now now) {
  if (!record::find_header(event.record, refill::refill_header)) return read(event, read_from, sites, now);
  refill_.note_event({agent_sender_of(event), read_from.place}, now);
  if (event.from_agent && !read_from.old && now.wall_ms - journal_.memo(RefillWait::memo) >= 3'600'000)
    journal_.set_memo(RefillWait::memo, now.wall_ms);
  Origin origin = read_from;
  origin.refilled = true;
  read(event, origin, sites, now);
}

void Alarms::read(const EventView& event, const Origin& read_from, const Presences& sites, Now now) {
  const Arrival arrival = read_from.refilled ? Arrival::refilled : Arrival::first;
  if (event.from_agent) sensing_.read(event, read_from, sites, now, taker(sites, now, arrival));
  const bool may_raise = SignalReader::may_raise(event);
  if (!may_raise && (sources_.empty() || !event.from_agent)) return;
  const std::int64_t key_hash = alarm_key_hash(event.key());
  const auto known = sources_.lower_bound({key_hash, ""});
  if (!may_raise && (known == sources_.end() || known->first.first != key_hash)) return;
  const Origin origin = origin_of(event, read_from, sites);
  for (const Signal& signal : signals_.read(event)) {
    const Step step{event, origin, signal, sites, now};
    if (!is_quieted(event, origin, signal)) take(step, key_hash);
    if (signal.says == Signal::Says::off && !signal.from_query) note_door_closed(step, key_hash);
  }
}

// An alarm that was raised before the sender's site was known stays with its source, or nothing would end it.
std::string Alarms::own_title(const SourceName& plain, const Step& step) {
  const std::int64_t sender = agent_sender_of(step.event);
  const std::string_view site = site_of_alarm(step.event, step.sites);
  const auto known = sources_.find(plain);
  const Notice* alarm = known == sources_.end() ? nullptr : open_alarm(known->second);
  if (alarm && ((sender > 0 && alarm->alarm.sender == sender) || (!step.origin.stranger && alarm->site == site)))
    return plain.second;
  return step.origin.stranger ? stranger_title(plain.second, sender_of(step.event.producer))
                              : title_at_site(plain.second, site, sender);
}

void Alarms::take(const Step& step, std::int64_t key_hash) {
  const auto& [event, origin, signal, sites, now] = step;
  SourceName name{key_hash, source_title(signal.title, signal.from_query, origin.topic, signal.channel)};
  if (!origin.stranger) end_claimed(name, step);
  name.second = own_title(name, step);
  const bool off = signal.says == Signal::Says::off;
  if (signal.says == Signal::Says::unsure) {
    if (sources_.contains(name)) stop_expecting_end(sources_[name]);
    return;
  }
  if ((off && !sources_.contains(name)) || (origin.old && !off && !signal.ends_itself)) return;
  Source& source = sources_[name];
  if (signal.overtaken) return take_overtaken(source, step);
  if (was_seen(event, origin, {source.place, source.offset, source.time_ms})) {
    // No detector has told it from a repeat. Only a crash brings back an event that has changed an alarm.
    if (source.place != origin.place && event.time_ms < source.time_ms && !origin.old && !origin.possible_repeat &&
        !signal.from_query && (signal.says != Signal::Says::on || !open_alarm(source)))
      take_overtaken(source, step);
    return;
  }
  source.place = origin.place;
  source.offset = event.offset;
  source.time_ms = std::min(event.time_ms, now.wall_ms);
  Signal ordered = signal;
  if (signal.window_ms < 0 && (signal.key.empty() || origin.stranger)) {
    const Notice* alarm = open_alarm(source);
    ordered.effect =
        source.order.take(reading_time_of(event, now.wall_ms), !off, alarm != nullptr && alarm->alarm.ends_itself);
    if (off && ordered.effect == AlarmOrder::Effect::stale) return;
  }
  follow(source, {event, origin, ordered, sites, now});
}

// Its all-clear may have been read already, so an overtaken onset is a happening, unless an open state can count it.
// An overtaken all-clear ends only such a happening.
void Alarms::take_overtaken(Source& source, const Step& step) {
  Notice* const alarm = open_alarm(source);
  const bool is_on = alarm != nullptr && alarm->alarm.ends_itself;
  if (step.signal.says == Signal::Says::off) {
    if (alarm && !is_on && alarm->alarm.arrival != Arrival::first && step.event.time_ms >= alarm->alarm.event_ms)
      switch_off(source, step);
    return;
  }
  Signal signal = step.signal;
  signal.says = Signal::Says::happened;
  signal.ends_itself = signal.was_on = false;
  signal.overtaken = true;
  const Step happening{step.event, step.origin, signal, step.sites, step.now};
  Notice onset = new_alarm(happening);
  if (journal_.find(std::string(alarm_prefix) + onset.cause)) return;
  if (source.offset < 0) {
    source.place = step.origin.place;
    source.offset = step.event.offset;
    source.time_ms = std::min(step.event.time_ms, step.now.wall_ms);
  }
  const Notice* const newest = journal_.find(source.newest);
  if (!alarm && !(newest && !newest->alarm.ends_itself)) return raise(source, happening, std::move(onset));
  if (!is_on) return switch_on(source, happening);
  const std::int64_t off_ms = alarm->alarm.off_ms;
  count_onset(source, happening, onset);
  if (off_ms >= 0) Life(*alarm).calm(off_ms);
  store(source);
}

void Alarms::follow(Source& source, const Step& step) {
  const Signal& signal = step.signal;
  if (signal.says == Signal::Says::off) {
    if (signal.window_ms >= source.on_until_ms || signal.window_ms < 0) switch_off(source, step);
  } else if (signal.window_ms >= 0 && signal.window_ms < source.window_ms) {
    take_older_window(source, step);
  } else {
    switch_on(source, step);
  }
  source.window_ms = std::max(source.window_ms, signal.window_ms);
}

// The agent raised an alarm before its site was confirmed. What it says now is the site's own.
void Alarms::end_claimed(const SourceName& name, const Step& step) {
  const auto next = sources_.upper_bound(name);
  if (next == sources_.end() || next->first.first != name.first || !step.signal.ends_itself) return;
  const auto claimed = sources_.find({name.first, stranger_title(name.second, sender_of(step.event.producer))});
  if (claimed == sources_.end() || !open_alarm(claimed->second) || step.signal.says == Signal::Says::unsure) return;
  Source& source = claimed->second;
  if (!was_seen(step.event, step.origin, {source.place, source.offset, source.time_ms}))
    end(source, step.event.time_ms, step.signal.says == Signal::Says::off ? Ending::source : Ending::successor,
        step.now);
}

// A meter that has counted through 1 before the first start has raised nothing. A later 2 may be a worse alarm than 1.
void Alarms::stop_expecting_end(Source& source) {
  Notice* alarm = open_alarm(source);
  if (!alarm) return;
  if (alarm->alarm.old) return journal_.erase(source.newest);
  alarm->alarm.ends_itself = false;
  store(source);
}

// Late records have corrected a window that is not the newest. It says nothing about the present.
void Alarms::take_older_window(Source& source, const Step& step) {
  const std::int64_t window_ms = step.signal.window_ms;
  if (window_ms >= source.on_from_ms && window_ms <= source.on_until_ms) return;
  if (step.signal.says == Signal::Says::happened) return switch_on(source, step);
  if (open_alarm(source)) return;
  switch_on(source, step);
  if (open_alarm(source)) end(source, step.event.time_ms, Ending::source, step.now);
}

Alarms::Recurrence Alarms::recurrence_of(const Signal& signal, const Notice& newest) {
  if (signal.says == Signal::Says::happened || signal.effect == AlarmOrder::Effect::new_onset ||
      is_state_after_happening(signal, newest))
    return Recurrence::news;
  const bool was_off = !newest.open || newest.alarm.off_ms >= 0;
  return was_off || signal.effect == AlarmOrder::Effect::older_onset ? Recurrence::further_onset
                                                                     : Recurrence::same_state;
}

// Whether `next` takes the place of the source's newest alarm, instead of being counted in it.
bool Alarms::needs_successor(const Source& source, const Step& step, const Notice& next) const {
  using Effect = AlarmOrder::Effect;
  // A successor that a mute hides would leave the end of this one as the last message (A5).
  if (!next.alarm.unmutable) return false;
  if (step.signal.effect == Effect::stale || step.signal.effect == Effect::older_onset) return false;
  const Notice& newest = *journal_.find(source.newest);
  const Recurrence recurrence = recurrence_of(step.signal, newest);
  if (recurrence != Recurrence::same_state && is_live_after_history(next, newest, step.now)) return true;
  if (recurrence == Recurrence::news && follows_quiet_hours(next, newest, step.now)) return true;
  if (returns_after_taker(newest, step.event, step.now)) return true;
  // One that is still held is told anyway, unless it began by day.
  const bool may_be_counted = newest.id > 0 || !is_night_news(newest, step.sites, step.now);
  if (may_be_counted && is_night_news(next, step.sites, step.now)) return true;
  if (newest.id == 0 || (source.in_a_row >= flaps_at && is_recent(source, step.now))) return false;
  return recurrence == Recurrence::news || is_outdated(newest, step.event, step.sites, step.now);
}

void Alarms::switch_on(Source& source, const Step& step) {
  const Signal& signal = step.signal;
  if (signal.says == Signal::Says::happened && signal.window_ms >= 0 && signal.window_ms == source.on_until_ms) return;
  Notice* const newest = journal_.find(source.newest);
  if (!newest || stage_of(*newest) == Stage::ended) return raise(source, step, new_alarm(step));
  if (newest->id == 0 && newest->alarm.test_until_ms > signal.test_until_ms) {
    newest->alarm.test_until_ms = unknown;  // It has outlasted the self-test.
    store(source);
  }
  const Recurrence recurrence = recurrence_of(signal, *newest);
  const bool adds_nothing = recurrence == Recurrence::same_state && signal.window_ms <= source.on_until_ms;
  if (adds_nothing && !is_outdated(*newest, step.event, step.sites, step.now)) return;

  Notice next = new_alarm(step);
  if (needs_successor(source, step, next)) {
    next.alarm.succession = succession_of(*newest, signal, step.event, step.now);
    inherit_open_door(next.alarm, *newest);
    if (newest->open) end(source, next.since_ms, Ending::successor, step.now);
    return raise(source, step, std::move(next));
  }
  if (adds_nothing) return;
  if (is_state_after_happening(signal, *newest)) newest->alarm.ends_itself = true;
  if (recurrence != Recurrence::same_state) count_onset(source, step, next);
  source.on_until_ms = std::max(source.on_until_ms, signal.window_ms);
  store(source);
}

void Alarms::count_onset(Source& source, const Step& step, const Notice& onset) {
  Notice& alarm = *journal_.find(source.newest);
  Life(alarm).recur();
  alarm.alarm.unmutable = alarm.alarm.unmutable || onset.alarm.unmutable;
  if (alarm.alarm.door_open_ms < 0) alarm.alarm.door_open_ms = onset.alarm.door_open_ms;
  if (alarm.id > 0) journal_.repeats().note_onset(alarm, step.now.wall_ms);
  source.raised_ms = step.now.wall_ms;
}

void Alarms::switch_off(Source& source, const Step& step) {
  Notice* alarm = open_alarm(source);
  if (!alarm || alarm->alarm.off_ms >= 0) return;
  // Until the site is recorded, another agent with the same keys may have a copied configuration.
  const auto site = step.sites.find(alarm->site);
  const ProducerId producer = step.event.producer;
  const bool is_other =
      alarm->alarm.sender != 0 && is_agent_producer_id(producer) && sender_of(producer) != alarm->alarm.sender;
  if (is_other && (site == step.sites.end() || site->second.senders.empty())) return;
  // The sites "campus" and "campus/b" can both have the key "campus/b/hall".
  if (is_other && attribution_of(step.sites, step.event).site != alarm->site) return;
  if (step.signal.from_query && !step.signal.ends_itself)
    source.on_from_ms = source.on_until_ms = unknown;  // retracted
  Life(*alarm).close_door();
  if (alarm->alarm.old && step.origin.old) {
    journal_.erase(source.newest);
    source.raised_ms = unknown;
  } else if (alarm->id > 0 && source.in_a_row >= flaps_at && is_recent(source, step.now)) {
    Life(*alarm).calm(step.now.wall_ms);
    store(source);
  } else {
    end(source, time_of(step), Ending::source, step.now);
    if (!was_self_test(*alarm, step.event)) return;
    --source.in_a_row;
    drop_unsent(source.newest, "its device was testing itself");
  }
}

void Alarms::end(Source& source, std::int64_t ended_ms, Ending ending, Now now) {
  Notice& alarm = *open_alarm(source);
  Life(alarm).end(ending, ended_ms, telling(now));
  if (ending == Ending::rule) journal_.repeats().end(alarm);
  alarm.alarm.ended_in_mute = mutes_.would_hide_next(alarm, now.wall_ms);
  if (stage_of(alarm) == Stage::ended) journal_.archive(alarm);
  store(source);
}

void Alarms::store(const Source& source) {
  AlarmFacts& facts = journal_.find(source.newest)->alarm;
  facts.in_a_row = source.in_a_row;
  facts.raised_ms = source.raised_ms;
  facts.window_ms = source.on_until_ms;
  facts.last_place = source.place;
  facts.last_offset = source.offset;
  facts.last_ms = source.time_ms;
  journal_.store(source.newest);
}

}  // namespace edgelog::ops::watch
