#include "watch/alerts/ledger.h"

#include <fmt/core.h>

#include "common/base/hash.h"

namespace edgelog::ops::watch {
namespace {

std::string key_without_cause(const Finding& finding) {
  return fmt::format("{}{}/{}", fault_prefix, finding.kind, finding.subject);
}

std::string fault_key(const Finding& finding) {
  return key_without_cause(finding) + (finding.cause.empty() ? "" : fmt::format("/{:016x}", fnv1a(finding.cause)));
}

bool is_about_mute(const std::string& key) { return key.starts_with(key_without_cause({std::string(muted_kind), ""})); }

// These say that alarms do not arrive. They are no passing faults, and wait for nothing.
bool is_sent_at_once(const Finding& finding) {
  return finding.kind == muted_kind || finding.kind == long_pause_kind || finding.kind == disk_full_kind ||
         finding.kind == paused_kind;
}

Notice notice_of(const Finding& finding, std::int64_t since_ms, std::int64_t id, const SiteFacts& facts) {
  Notice notice{finding.kind, finding.subject, finding.note, since_ms, finding.cause, finding.site, finding.topic};
  notice.labels = labels_of(facts.sites, finding.site);
  notice.id = notice.opened_id = id;
  return notice;
}

}  // namespace

void Ledger::update(const Observation& observation, const SiteFacts& facts, Now now) {
  Found found;
  for (const Finding& finding : observation.findings) found.try_emplace(fault_key(finding), &finding);
  adopt_earlier_records(found, facts);
  weigh_suspects(found, observation, facts, now);
  time_absences(found, observation, now);
  updated_ms_ = now.steady_ms;
  const std::vector<Due> changes = waiting_changes(facts, now);
  if (!is_time_to_tell(changes, now.steady_ms)) return;
  told_ms_ = now.steady_ms;
  const std::int64_t id = journal_.next_id(now.wall_ms);
  for (const auto& [key, waited_ms] : changes) {
    if (waited_ms < wait_ms_) continue;
    if (suspects_.contains(key))
      open(key, id, facts, now);
    else
      resolve(key, id);
  }
}

void Ledger::name_device(const Finding& finding, const std::string& key) {
  Notice* notice = journal_.find(fault_key(finding));
  if (!notice || notice->event) return;
  Event event{};
  event.key = key;
  notice->event = std::make_shared<const Event>(std::move(event));
}

// Version 0.4 kept one record for all causes, without opened_id. The causes that its note names were told already.
void Ledger::adopt_earlier_records(const Found& found, const SiteFacts& facts) {
  std::set<std::string> replaced;
  for (const auto& [key, finding] : found) {
    const std::string earlier_key = key_without_cause(*finding);
    const Notice* earlier = journal_.find(earlier_key);
    if (!earlier || !earlier->open || earlier->opened_id != 0 || (key != earlier_key && journal_.find(key))) continue;
    const std::string_view cause = std::string_view(finding->cause).substr(0, finding->cause.find('/'));
    if (earlier->note.find(cause) == std::string::npos && earlier->note != finding->note) continue;
    journal_.notices()[key] = notice_of(*finding, earlier->since_ms, earlier->id, facts);
    journal_.store(key);
    if (key != earlier_key) replaced.insert(earlier_key);
  }
  for (const std::string& key : replaced) journal_.erase(key);
}

// An unknown agent has no site, and until its first report it is assumed to serve the site of its own name. A recorded
// site never leaves the register, so its faults stay there when the agent moves.
bool Ledger::may_open(const std::string& key, const Found& found, const SiteFacts& facts) const {
  const Notice* notice = journal_.find(key);
  if (!notice || !notice->open) return true;
  const auto again = found.find(key);
  if (again == found.end() || again->second->site.empty() || again->second->site == notice->site) return false;
  for (const char* kind : {"register_lost", "unreadable"})  // The new site may be no more than the agent's claim.
    if (found.contains(fault_key({kind, ""}))) return false;
  return notice->site.empty() || (notice->site == notice->subject && !facts.sites.contains(notice->site));
}

// A site that is away for three minutes out of four must be reported, so a short return takes back only its own length.
void Ledger::weigh_suspects(const Found& found, const Observation& observation, const SiteFacts& facts, Now now) {
  std::erase_if(suspects_, [&](const auto& entry) { return !may_open(entry.first, found, facts); });
  const std::int64_t passed_ms = now.steady_ms - updated_ms_.value_or(now.steady_ms);
  // A subject whose reason keeps changing is broken all the same, so a cause takes over from one that has just gone.
  std::map<std::string, Suspect> gone;
  for (auto& [key, suspect] : suspects_) {
    if (suspect.found && !found.contains(key)) gone.try_emplace(key_without_cause(suspect.finding), suspect);
    const auto again = found.find(key);
    const bool was_found = std::exchange(suspect.found, again != found.end());
    if (suspect.found) suspect.finding = *again->second;
    if (suspect.found && was_found) suspect.weight_ms = std::min(suspect.weight_ms + passed_ms, 2 * wait_ms_);
    if (suspect.found || observation.unknown(suspect.finding.kind, suspect.finding.subject)) continue;
    suspect.flaps = true;
    if (!was_found) suspect.weight_ms -= passed_ms;
  }
  drop_suspects(facts, now);
  for (const auto& [key, finding] : found) {
    if (!may_open(key, found, facts) || suspects_.size() + journal_.notices().size() >= Journal::notices_max) continue;
    if (!suspects_.contains(key))
      suspects_.emplace(key, Suspect{*finding, finding->since_ms > 0 ? finding->since_ms : now.wall_ms, 0, true});
    if (is_sent_at_once(*finding)) suspects_.at(key).weight_ms = 2 * wait_ms_;
    const auto before = gone.find(key_without_cause(*finding));
    if (Suspect& suspect = suspects_.at(key); before != gone.end() && before->second.weight_ms >= suspect.weight_ms) {
      suspect.weight_ms = std::min(before->second.weight_ms + passed_ms, 2 * wait_ms_);
      suspect.since_ms = std::min(suspect.since_ms, before->second.since_ms);
    }
  }
}

// Events stay lost, so a loss enters the history even if somebody has acknowledged it before it was sent.
void Ledger::drop_suspects(const SiteFacts& facts, Now now) {
  std::erase_if(suspects_, [&](const auto& entry) {
    const Suspect& suspect = entry.second;
    if (suspect.found || suspect.weight_ms > 0) return false;
    if (suspect.finding.kind != "lost_events" && suspect.finding.kind != "missed_events") return true;
    Notice loss = notice_of(suspect.finding, suspect.since_ms, 0, facts);
    loss.open = false;
    loss.ended_ms = now.wall_ms;
    journal_.archive(loss);
    return true;
  });
}

// The message about its end waits for a relapse, but the history says at once since when it is gone.
void Ledger::time_absences(const Found& found, const Observation& observation, Now now) {
  for (auto& [key, notice] : journal_.notices()) {
    const bool is_absent = notice.open && !found.contains(key) && !observation.unknown(notice.kind, notice.subject);
    if (is_absent)
      absent_since_.try_emplace(key, now.steady_ms);
    else
      absent_since_.erase(key);
    if (!notice.open || is_absent == (notice.ended_ms >= 0) || (!is_absent && !found.contains(key))) continue;
    notice.ended_ms = is_absent ? now.wall_ms : unknown;
    journal_.store(key);
  }
}

std::vector<Ledger::Due> Ledger::waiting_changes(const SiteFacts& facts, Now now) const {
  std::vector<Due> changes;
  for (const auto& [key, suspect] : suspects_)
    if (suspect.found &&
        (suspect.finding.kind == muted_kind || !facts.mutes.mutes(suspect.finding.site, Level::critical, now.wall_ms)))
      // The events that wait for a deleted topic may be alarms.
      changes.push_back({key, suspect.finding.kind == "held_name" ? 2 * wait_ms_ : suspect.weight_ms});
  // The end of a mute is no passing change.
  for (const auto& [key, since_ms] : absent_since_)
    changes.push_back({key, is_about_mute(key) ? 2 * wait_ms_ : now.steady_ms - since_ms});
  return changes;
}

// Ten thousand sites do not fail in the same second. A change that is due waits while more are about to be, but at
// most for as long again as it has waited already.
bool Ledger::is_time_to_tell(const std::vector<Due>& changes, std::int64_t steady_ms) const {
  const std::int64_t pause_ms = wait_ms_ / 5;
  std::int64_t longest_ms = unknown;
  bool more_soon = false;
  for (const auto& [key, waited_ms] : changes) {
    const auto one = suspects_.find(key);
    if (is_about_mute(key) || (one != suspects_.end() && is_sent_at_once(one->second.finding))) return true;
    longest_ms = std::max(longest_ms, waited_ms);
    more_soon = more_soon || (waited_ms < wait_ms_ && waited_ms >= wait_ms_ / 2);
  }
  if (longest_ms < wait_ms_ || (told_ms_ && steady_ms - *told_ms_ < pause_ms)) return false;
  return !more_soon || longest_ms >= 2 * wait_ms_;
}

void Ledger::open(const std::string& key, std::int64_t id, const SiteFacts& facts, Now now) {
  Suspect& suspect = suspects_.at(key);
  if (const Notice* earlier = journal_.find(key); earlier && earlier->open) {
    suspect.since_ms = earlier->since_ms;
    supersede(key, id, now);
  }
  Notice& notice = journal_.notices()[key] = notice_of(suspect.finding, suspect.since_ms, id, facts);
  if (suspect.flaps) notice.note += notice.note.empty() ? "comes and goes" : "; comes and goes";
  journal_.store(key);
  suspects_.erase(key);
}

// Alertmanager knows an alert by its labels, and would keep the one without the site firing for a week.
void Ledger::supersede(const std::string& key, std::int64_t id, Now now) {
  const std::string copy_key = fmt::format("{}/{}", key, id);
  Notice& copy = journal_.notices()[copy_key] = *journal_.find(key);
  copy.open = false;
  copy.id = id;
  copy.opened_id = 0;  // Nobody is to be told that they missed it.
  copy.ended_ms = now.wall_ms;
  copy.ended_by = "site";
  journal_.store(copy_key);
}

void Ledger::resolve(const std::string& key, std::int64_t id) {
  Notice& notice = *journal_.find(key);
  notice.open = false;
  notice.id = id;
  journal_.archive(notice);
  journal_.store(key);
  absent_since_.erase(key);
}

}  // namespace edgelog::ops::watch
