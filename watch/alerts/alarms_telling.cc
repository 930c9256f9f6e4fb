// When people hear of an alarm, and what their answers do to it.
#include <fmt/core.h>

#include "watch/alerts/alarms.h"

namespace edgelog::ops::watch {
namespace {

// An alarm that is older than the first came in a backlog, and waits for the second in case its end follows.
constexpr std::int64_t backlog_age_ms = 5000, backlog_wait_ms = 3000;
constexpr std::int64_t survey_wait_ms = 12'000;       // Two surveys, since the first may have begun too early.
constexpr std::int64_t query_memory_ms = 86'400'000;  // corrections of a query's windows may come this much later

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

// Whether its end may be about to follow, in a backlog or after a self-test.
bool may_end_soon(const Notice& alarm, Now now) {
  const AlarmFacts& facts = alarm.alarm;
  if (!alarm.open || !facts.ends_itself || facts.count > 1 || facts.replaces()) return false;
  const std::int64_t held_ms = std::abs(now.wall_ms - facts.raised_ms);
  return (now.wall_ms < facts.test_until_ms && held_ms < Sensing::self_test_ms) ||
         (facts.raised_ms - alarm.since_ms > backlog_age_ms && held_ms < backlog_wait_ms);
}

}  // namespace

void Alarms::acknowledge(std::string_view id, const Acknowledgement& acknowledgement, Now now) {
  Notice* notice = journal_.find(std::string(alarm_prefix).append(id));
  if (!notice || !notice->open) return add_note(id, acknowledgement, now);
  const std::optional<Ending> ending = ending_by(acknowledgement, *notice);
  if (!ending && !acknowledgement.takes) return;
  notice->alarm.reach = AlarmFacts::Reach::everybody;
  notice->alarm.door_told = notice->alarm.door_open_ms >= 0;
  journal_.repeats().end(*notice);
  if (!ending) {
    Life(*notice).take(acknowledgement, telling(now));
    return journal_.store(std::string(alarm_prefix).append(id));
  }
  Source& source = sources_[source_name_of(*notice)];
  source.newest = std::string(alarm_prefix).append(id);
  notice->acknowledged_by = acknowledgement.by;
  notice->note = acknowledgement.note;
  source.in_a_row = 0;
  end(source, now.wall_ms, *ending, now);
}

// Those who have heard of the first acknowledgement hear of this one too. After a crash, the same note may come twice.
void Alarms::add_note(std::string_view id, const Acknowledgement& acknowledgement, Now now) {
  constexpr std::size_t notes_bytes_max = 4000;
  const std::string &by = acknowledgement.by, &note = acknowledgement.note;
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

void Alarms::drop_unsent(const std::string& key, std::string_view reason) {
  Notice& alarm = *journal_.find(key);
  ASSERT(stage_of(alarm) == Stage::missed);  // A3
  alarm.note += fmt::format("{}not sent, because {}", alarm.note.empty() ? "" : "; ", reason);
  journal_.archive(alarm);
  journal_.erase(key);
}

void Alarms::release(const std::string& key, const Presences& sites, Now now) {
  Notice& alarm = *journal_.find(key);
  const bool was_old = std::exchange(alarm.alarm.old, false);
  place_alarm(alarm, sites);
  // Its end would pass for the all-clear of the alarm that has followed it.
  if (!alarm.open && alarm.alarm.arrival == AlarmFacts::Arrival::refilled &&
      open_alarm(sources_[source_name_of(alarm)]))
    return drop_unsent(key, "it came in a refill, and its device has a newer alarm");
  if (!mutes_.hides(alarm, now.wall_ms)) {
    Life(alarm).tell(telling(now));
    const bool at_night = is_night_news(alarm, sites, now);
    if (journal_.repeats().continues(alarm, now.wall_ms) && !at_night)
      alarm.alarm.reach = AlarmFacts::Reach::programs;
    else
      alarm.alarm.door_told = alarm.alarm.door_open_ms >= 0;
    if (!alarm.open) journal_.archive(alarm);
    journal_.store(key);
    // A crash between the two records must not make the first alarm a repeat of itself.
    journal_.repeats().note_alarm(alarm, now.wall_ms);
    if (at_night) journal_.repeats().note_night_news(alarm, now.wall_ms);
  } else if (!alarm.open) {
    drop_unsent(key, mutes_.mutes(alarm.site, Level::alarm, now.wall_ms) ? "the site was muted" : "it was muted");
  } else if (was_old) {
    journal_.store(key);
  }
}

// A reminder that is due takes along those that soon will be. So they share a message, and messages are minutes apart.
void Alarms::remind(Now now) {
  std::vector<const std::string*> keys;
  bool is_due = false;
  for (const auto& [key, alarm] : journal_.notices()) {
    const auto left_ms = time_to_reminder(alarm, now.wall_ms);
    if (!left_ms || *left_ms > Life::first_reminder_ms / 2) continue;
    if (!awaits_taker(alarm) && mutes_.would_hide_next(alarm, now.wall_ms)) continue;
    keys.push_back(&key);
    is_due = is_due || *left_ms <= 0;
  }
  if (!is_due) return;
  const Telling round = telling(now);
  for (const std::string* key : keys) {
    Life(*journal_.find(*key)).remind(round);
    journal_.store(*key);
  }
}

void Alarms::hold_for_survey(std::vector<std::string>& due, const Presences& sites, Now now) {
  const auto before = std::exchange(unplaced_since_ms_, {});
  std::erase_if(due, [&](const std::string& key) {
    const Notice& alarm = *journal_.find(key);
    if (alarm.alarm.sender <= 0 || alarm.alarm.replaces() || !attribution_now(alarm, sites).site.empty()) return false;
    const std::int64_t since_ms = unplaced_since_ms_[key] = before.contains(key) ? before.at(key) : now.steady_ms;
    return now.steady_ms - since_ms < survey_wait_ms;
  });
}

void Alarms::name_devices() {
  const auto name = [this](Notice& alarm) {
    if (alarm.event) alarm.device = names_.text_for(alarm.site, *alarm.event, alarm.topic);
  };
  for (auto& [key, alarm] : journal_.notices()) name(alarm);
  for (auto& [key, series] : journal_.repeats().all()) name(series.newest);
}

void Alarms::update(const Presences& sites, const CaughtUp& caught_up, Now now) {
  std::vector<std::string> due;
  site_alarms_.clear();
  refill_.pass(now);
  if (std::exchange(names_changed_, false)) name_devices();
  for (const auto& [key, notice] : journal_.notices()) {
    if (notice.open) ++site_alarms_[notice.site];
    if (notice.id > 0 || refill_.holds(notice, now)) continue;
    if (notice.alarm.old ? caught_up(notice.topic) : !may_end_soon(notice, now)) due.push_back(key);
  }
  hold_for_survey(due, sites, now);
  // The last one of a source becomes the newest of its series.
  std::ranges::stable_partition(due, [this](const std::string& key) { return !journal_.find(key)->open; });
  for (const std::string& key : due) release(key, sites, now);
  remind(now);
  tell_of_open_doors(now);
  journal_.repeats().update(mutes_, [&] { return journal_.next_id(now.wall_ms); }, now.wall_ms);
  for (auto at = sources_.begin(); at != sources_.end();) {
    Source& source = at->second;
    const Notice* alarm = open_alarm(source);
    if (alarm && alarm->alarm.off_ms >= 0 && std::abs(now.wall_ms - alarm->alarm.off_ms) >= calm_ms_)
      end(source, alarm->alarm.off_ms, Ending::source, now);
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
