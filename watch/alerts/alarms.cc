#include "watch/alerts/alarms.h"

#include <fmt/core.h>

#include "common/base/hash.h"
#include "ops/model/scope.h"

namespace edgelog::ops::watch {
namespace {

// An alarm that is older than the first came in a backlog, and waits for the second in case its end follows.
constexpr std::int64_t backlog_age_ms = 5000, backlog_wait_ms = 3000;
constexpr std::int64_t survey_wait_ms = 12'000;       // Two surveys, since the first may have begun too early.
constexpr std::int64_t query_memory_ms = 86'400'000;  // corrections of a query's windows may come this much later
constexpr std::size_t event_bytes_kept = 4096;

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

std::int64_t agent_sender_of(const EventView& event) {
  return event.from_agent ? std::max<std::int64_t>(0, sender_of(event.producer)) : 0;
}

std::pair<std::int64_t, std::string> source_name_of(const Notice& notice) {
  const AlarmFacts& facts = notice.alarm;
  const std::string title = source_title(notice.subject, facts.from_query, notice.topic, facts.channel);
  return {facts.source_hash(),
          facts.stranger ? stranger_title(title, facts.sender) : title_at_site(title, notice.site, facts.sender)};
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
  const bool is_in_air = alarm.subject == "Smoke" || alarm.subject == "Gas" || alarm.subject == "Carbon monoxide";
  return is_in_air && alarm.is_still_on() && !alarm.alarm.from_query &&
         std::min(event.time_ms, now.wall_ms) - alarm.alarm.raised_ms >= stuck_after_ms;
}

std::string_view source_key_of(const EventView& event, const Signal& signal) {
  return signal.key.empty() ? event.key() : signal.key;
}

// The key of a query's result may be anything, such as a person, so only a known site is taken from it.
std::string_view site_of_alarm(const EventView& event, const Presences& sites) {
  const std::string_view known = attribution_of(sites, event).site;
  return known.empty() && event.from_agent ? event.key().substr(0, std::min<std::size_t>(event.key().find('/'), 256))
                                           : known;
}

// An agent's alarm may overtake the survey that tells of its new site, and so of the labels that route it.
Attribution attribution_now(const Notice& alarm, const Presences& sites) {
  if (alarm.alarm.sender <= 0) return {alarm.site};
  return attribution_of(sites, alarm.event && alarm.event->key ? *alarm.event->key : alarm.site, alarm.alarm.sender);
}

// An alarm whose site stays unknown goes to those who look after its agent.
void place_alarm(Notice& alarm, const Presences& sites) {
  const Attribution found = attribution_now(alarm, sites);
  if (!found.site.empty()) alarm.site = std::string(found.site);
  alarm.alarm.stranger = alarm.alarm.stranger || found.stranger;
  const bool is_unknown = found.site.empty() && alarm.alarm.sender > 0;
  alarm.labels = labels_of(sites, is_unknown ? site_served_by(sites, alarm.alarm.sender) : alarm.site);
  const auto site = sites.find(alarm.site);
  const bool is_claimed = site != sites.end() && std::ranges::count(site->second.senders, 0, &Presence::Sender::id) > 0;
  alarm.alarm.borrowed_labels = is_unknown || is_claimed;
}

}  // namespace

Alarms::Alarms(Journal& journal, std::int64_t calm_ms) : journal_(journal), calm_ms_(calm_ms) {
  for (const auto& [key, notice] : journal_.notices()) {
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
  }
}

Notice* Alarms::open_alarm(const Source& source) {
  Notice* notice = journal_.find(source.newest);
  return notice && notice->open ? notice : nullptr;
}

bool Alarms::is_recent(const Source& source, Now now) const {
  return source.raised_ms >= 0 && std::abs(now.wall_ms - source.raised_ms) < 2 * calm_ms_;
}

Sensing::Emit Alarms::taker(const Presences& sites, Now now) {
  return [this, &sites, now](const EventView& event, const Origin& origin, const Signal& signal) {
    take({event, origin, signal, sites, now}, alarm_key_hash(source_key_of(event, signal)));
    // Version 0.5 kept a second alarm under KEY/action, which may still be open.
    if (signal.says == Signal::Says::off && signal.channel == 0 && !sources_.empty())
      take({event, origin, signal, sites, now}, alarm_key_hash(std::string(signal.key) + "/action"));
  };
}

void Alarms::apply_changed_rules(Now now) {
  sensing_.apply_changed_rules([&](std::string_view key, const Signal& signal) {
    const SourceName plain{alarm_key_hash(key), source_title(signal.title, false, "", signal.channel)};
    for (auto at = sources_.lower_bound(plain); at != sources_.end() && at->first.first == plain.first; ++at) {
      const std::string& title = at->first.second;
      const bool of_rule = title == plain.second || title.starts_with(plain.second + '\n');
      if (of_rule && open_alarm(at->second)) end(at->second, now.wall_ms, "rule", now);
    }
  });
}

void Alarms::pass_time(const Presences& sites, Now now) { sensing_.pass(sites, now, taker(sites, now)); }

void Alarms::add(const EventView& event, const Origin& read_from, const Presences& sites, Now now) {
  if (event.from_agent) sensing_.read(event, read_from, sites, now, taker(sites, now));
  const bool may_raise = SignalReader::may_raise(event);
  if (!may_raise && (sources_.empty() || !event.from_agent)) return;
  const std::int64_t key_hash = alarm_key_hash(event.key());
  const auto known = sources_.lower_bound({key_hash, ""});
  if (!may_raise && (known == sources_.end() || known->first.first != key_hash)) return;
  const Origin origin = origin_of(event, read_from, sites);
  for (const Signal& signal : signals_.read(event)) take({event, origin, signal, sites, now}, key_hash);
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
  if (was_seen(event, origin, {source.place, source.offset, source.time_ms})) return;
  source.place = origin.place;
  source.offset = event.offset;
  source.time_ms = std::min(event.time_ms, now.wall_ms);
  if (off) {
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
    end(source, step.event.time_ms, step.signal.says == Signal::Says::off ? "" : "repeat", step.now);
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
  if (open_alarm(source)) end(source, step.event.time_ms, "", step.now);
}

void Alarms::switch_on(Source& source, const Step& step) {
  const std::int64_t window_ms = step.signal.window_ms;
  const bool same_window = window_ms >= 0 && window_ms == source.on_until_ms;
  const bool happened = step.signal.says == Signal::Says::happened;
  if (happened && same_window) return;
  Notice* newest = journal_.find(source.newest);
  const bool untold = newest && newest->id == 0;
  if (!untold && !(newest && newest->open)) return raise(source, step);
  const bool rattles = source.in_a_row >= rattles_at && is_recent(source, step.now);
  // Nothing says that the last happening is over, so a state that follows it is news too.
  const bool follows_happening = !step.signal.from_query && step.signal.ends_itself && !newest->alarm.ends_itself;
  const bool stuck = !happened && is_stuck(*newest, step.event, step.now);
  const bool is_news = happened || follows_happening || stuck || is_orphaned(*newest, step.event.producer, step.sites);
  if (is_news && !untold && !rattles) {
    end(source, step.event.time_ms, "repeat", step.now);
    return raise(source, step, stuck);
  }
  // It belongs to the newest alarm.
  const bool again = happened || follows_happening || !newest->open || newest->alarm.off_ms >= 0;
  if (!again && window_ms <= source.on_until_ms) return;
  if (again) {
    ++newest->alarm.count;
    source.raised_ms = step.now.wall_ms;
  }
  newest->open = true;
  if (follows_happening) newest->alarm.ends_itself = true;
  newest->ended_ms = newest->alarm.off_ms = unknown;
  newest->ended_by.clear();
  source.on_until_ms = std::max(source.on_until_ms, window_ms);
  store(source);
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
  if (alarm->alarm.old && step.origin.old) {
    journal_.erase(source.newest);
    source.raised_ms = unknown;
  } else if (alarm->id > 0 && source.in_a_row >= rattles_at && is_recent(source, step.now)) {
    alarm->alarm.off_ms = step.now.wall_ms;
    store(source);
  } else {
    end(source, step.signal.since_ms < 0 ? step.event.time_ms : step.signal.since_ms, "", step.now);
  }
}

void Alarms::raise(Source& source, const Step& step, bool stuck) {
  const auto& [event, origin, signal, sites, now] = step;
  const std::string site(site_of_alarm(event, sites));
  // Doors, limits and queries must leave room for the detectors.
  const bool detector = !signal.from_query && std::ranges::count(alarm_kinds, signal.title, &AlarmKind::title) > 0;
  if (site_alarms_[site] >= (detector ? 2 * site_alarms_max : site_alarms_max) ||
      journal_.notices().size() >= (detector ? Journal::notices_max : Journal::notices_max / 4 * 3)) {
    overfull_ = site;
    return;
  }
  ++site_alarms_[site];
  const std::string seed = fmt::format("{}/{}/{}/{}", origin.place, event.offset, event.time_ms,
                                       source_title(signal.title, false, "", signal.channel));
  const std::string id = fmt::format("{:016x}", fnv1a(seed + seed)).substr(0, 12);
  source.in_a_row = is_recent(source, now) ? source.in_a_row + 1 : 1;
  source.raised_ms = now.wall_ms;
  source.on_from_ms = source.on_until_ms = signal.window_ms;
  source.newest = std::string(alarm_prefix) + id;
  Notice notice{std::string(alarm_kind),
                signal.title,
                "",
                std::clamp<std::int64_t>(signal.since_ms < 0 ? event.time_ms : signal.since_ms, 0, now.wall_ms),
                id,
                site,
                origin.topic};
  notice.labels = labels_of(sites, site);
  notice.alarm = {event.partition,
                  event.offset,
                  event.time_ms,
                  alarm_key_hash(event.key()),
                  agent_sender_of(event),
                  signal.from_query,
                  signal.personal,
                  signal.ends_itself,
                  origin.old};
  notice.alarm.channel = signal.channel;
  notice.alarm.stranger = origin.stranger;
  notice.alarm.stuck = stuck;
  notice.device = names_.text_for(site, event.key());
  if (source_key_of(event, signal) != event.key()) notice.alarm.detector_hash = alarm_key_hash(signal.key);
  notice.event = std::make_shared<const Event>(copy_event(event, event_bytes_kept));
  journal_.notices()[source.newest] = std::move(notice);
  store(source);
}

void Alarms::end(Source& source, std::int64_t ended_ms, std::string_view ended_by, Now now) {
  Notice& notice = *open_alarm(source);
  notice.open = false;
  notice.ended_ms = std::max(notice.since_ms, std::min(ended_ms, now.wall_ms));
  notice.ended_by = ended_by;
  if (notice.id > 0) {
    notice.id = journal_.next_id(now.wall_ms);
    journal_.archive(notice);
  }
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

void Alarms::acknowledge(std::string_view id, const Acknowledgement& acknowledgement, Now now) {
  Notice* notice = journal_.find(std::string(alarm_prefix).append(id));
  if (!notice || !notice->open) return add_note(id, acknowledgement, now);
  if (acknowledgement.unless_on && notice->is_still_on()) return;
  Source& source = sources_[source_name_of(*notice)];
  source.newest = std::string(alarm_prefix).append(id);
  notice->acknowledged_by = acknowledgement.by;
  notice->note = acknowledgement.note;
  source.in_a_row = 0;
  end(source, now.wall_ms, "ack", now);
}

// Those who have heard of the first acknowledgement hear of this one too. After a crash, the same note may come twice.
void Alarms::add_note(std::string_view id, const Acknowledgement& acknowledgement, Now now) {
  constexpr std::size_t notes_bytes_max = 4000;
  const auto& [by, note, unless_on] = acknowledgement;
  if (note.empty()) return;
  const std::string key = std::string(alarm_prefix).append(id);
  const bool is_listed = journal_.find(key) != nullptr;
  Notice* alarm = is_listed ? journal_.find(key) : journal_.recall(id);
  if (!alarm) return;
  const std::string added = alarm->acknowledged_by.empty() ? note : fmt::format("{} adds: {}", by, note);
  const bool is_known = (alarm->acknowledged_by == by && alarm->note.find(note) != std::string::npos) ||
                        (!alarm->acknowledged_by.empty() && alarm->note.find(added) != std::string::npos);
  if (!is_known && alarm->note.size() + added.size() <= notes_bytes_max) {
    if (alarm->acknowledged_by.empty()) alarm->acknowledged_by = by;
    alarm->note += (alarm->note.empty() ? "" : "; ") + added;
    if (alarm->id > 0 && alarm->ended_by == "ack") alarm->id = journal_.next_id(now.wall_ms);
    if (alarm->id > 0 || !is_listed) journal_.archive(*alarm);
  }
  // One that was muted has only its place in the history.
  if (alarm->id == 0 && !is_listed) return journal_.erase(key);
  journal_.store(key);
}

void Alarms::release(const std::string& key, const SiteFacts& facts, Now now) {
  Notice& notice = *journal_.find(key);
  const bool was_old = std::exchange(notice.alarm.old, false);
  place_alarm(notice, facts.sites);
  if (!notice.alarm.stranger && facts.mutes.mutes(notice, now.wall_ms)) {
    if (notice.open && was_old) journal_.store(key);
    if (notice.open) return;
    notice.note += notice.note.empty() ? "" : "; ";
    notice.note += facts.mutes.mutes(notice.site, Level::alarm, now.wall_ms) ? "not sent, because the site was muted"
                                                                             : "not sent, because it was muted";
    journal_.archive(notice);
    return journal_.erase(key);
  }
  notice.id = notice.opened_id = journal_.next_id(now.wall_ms);
  if (!notice.open) journal_.archive(notice);
  journal_.store(key);
}

void Alarms::hold_for_survey(std::vector<std::string>& due, const Presences& sites, Now now) {
  const auto before = std::exchange(unplaced_since_ms_, {});
  std::erase_if(due, [&](const std::string& key) {
    const Notice& alarm = *journal_.find(key);
    if (alarm.alarm.sender <= 0 || !attribution_now(alarm, sites).site.empty()) return false;
    const std::int64_t since_ms = unplaced_since_ms_[key] = before.contains(key) ? before.at(key) : now.steady_ms;
    return now.steady_ms - since_ms < survey_wait_ms;
  });
}

void Alarms::update(const SiteFacts& facts, const CaughtUp& caught_up, Now now) {
  std::vector<std::string> due;
  site_alarms_.clear();
  if (std::exchange(names_changed_, false))
    for (auto& [key, notice] : journal_.notices())
      if (notice.event) notice.device = names_.text_for(notice.site, notice.event->key.value_or(""));
  for (const auto& [key, notice] : journal_.notices()) {
    if (notice.open) ++site_alarms_[notice.site];
    const AlarmFacts& alarm = notice.alarm;
    const bool settling = notice.open && alarm.ends_itself && alarm.count == 1 &&
                          alarm.raised_ms - notice.since_ms > backlog_age_ms &&
                          std::abs(now.wall_ms - alarm.raised_ms) < backlog_wait_ms;
    if (notice.id == 0 && (alarm.old ? caught_up(notice.topic) : !settling)) due.push_back(key);
  }
  hold_for_survey(due, facts.sites, now);
  for (const std::string& key : due) release(key, facts, now);
  for (auto at = sources_.begin(); at != sources_.end();) {
    Source& source = at->second;
    const Notice* alarm = open_alarm(source);
    if (alarm && alarm->alarm.off_ms >= 0 && std::abs(now.wall_ms - alarm->alarm.off_ms) >= calm_ms_)
      end(source, alarm->alarm.off_ms, "", now);
    const bool may_be_corrected = source.window_ms >= 0 && std::abs(now.wall_ms - source.raised_ms) < query_memory_ms;
    at =
        journal_.find(source.newest) || is_recent(source, now) || may_be_corrected ? std::next(at) : sources_.erase(at);
  }
  if (overfull_ && site_alarms_[*overfull_] < site_alarms_max / 2 &&
      journal_.notices().size() < Journal::notices_max / 2)
    overfull_.reset();
}

std::string Alarms::problem() const {
  if (!overfull_) return sensing_.problem();
  return fmt::format("there are too many alarms{}, and further ones are not raised; `edgelog alert ack` ends them",
                     overfull_->empty() ? "" : " at " + *overfull_);
}

}  // namespace edgelog::ops::watch
