#include "ops/model/loss_alerts.h"

#include "ops/model/announcements.h"
#include "ops/model/format.h"
#include "ops/model/unheard.h"

namespace edgelog::ops {
namespace {

constexpr std::int64_t mishap_over_after_ms = 10 * 60'000, mishap_recent_ms = 86'400'000;

// A sensor that sends nonsense once an hour is broken between its messages too. A lone letter shows to whoever is
// trying a device out, but is gone before the watcher would send it.
bool letters_keep_coming(const Loss& letters, std::int64_t now_ms) {
  constexpr std::int64_t run_records_min = 3, lone_letter_ms = 2 * 60'000;
  const std::int64_t quiet_ms = now_ms - letters.last_ms;
  if (letters.run_records < run_records_min) return quiet_ms < lone_letter_ms;
  return quiet_ms < std::max(mishap_over_after_ms, 2 * letters.run_pause_ms_max);
}

bool is_long_and_goes_on(const fleet::UnheardPeriod& period, std::int64_t now_ms) {
  namespace why = fleet::unheard_reason;
  if (period.reason == why::hub_down) return false;  // It has its own alert.
  // These are known only by single refusals, each of which extends a closed period.
  const bool grows =
      period.reason == why::wrong_login || period.reason == why::turned_away || period.reason == why::server_dropped;
  const std::int64_t until_ms = std::min(period.until.value(), now_ms);
  const bool goes_on = period.until == fleet::still_open || (grows && now_ms - until_ms < mishap_over_after_ms);
  return goes_on && until_ms - period.from.value() >= to_millis(unheard_alerts_after);
}

// An agent that is away, full or unwell has the alert of that cause.
void examine_input_coverage(const Agent& agent, std::int64_t now_ms, std::vector<Finding>& findings) {
  if (!agent.health || agent.state >= AgentState::offline || agent.unwell() || agent.misplaced()) return;
  const auto page = fleet::decode_coverage_page(agent.health->report.input_coverage);
  if (!page) return;
  for (const fleet::UnheardPeriod& period : page->periods)
    if (is_long_and_goes_on(period, now_ms))
      return findings.push_back(
          {"unheard", agent.name, explain_unheard(period.reason), period.from.value(), "", agent.site()});
}

}  // namespace

bool is_alerting(const Loss& loss, std::int64_t now_ms) {
  if (loss.acknowledged) return false;
  if (loss.topic == workers_topic) return true;  // The sink's table lacks them until somebody fills them in.
  return loss.is_gap() ? now_ms - loss.last_ms < mishap_recent_ms : letters_keep_coming(loss, now_ms);
}

Finding finding_of_loss(const Snapshot& snapshot, const Loss& loss) {
  const Agent* agent = loss.of_agent() ? find_named(snapshot.agents, loss.name) : nullptr;
  const char* const kind_of_gap = loss.topic == workers_topic ? "missed_events" : "lost_events";
  return {loss.is_gap() ? kind_of_gap : "dead_letters",
          loss.name,
          (loss.subject.empty() ? "" : loss.subject + ": ") + loss.explanation(),
          loss.first_ms,
          loss.explanation() + '/' + loss.subject,
          agent ? agent->site() : "",
          loss.topic};
}

void examine_losses(const Snapshot& snapshot, std::vector<Finding>& findings) {
  for (const Agent& agent : snapshot.agents) examine_input_coverage(agent, snapshot.at_ms, findings);
  for (const Loss& loss : snapshot.losses)
    if (is_alerting(loss, snapshot.at_ms)) findings.push_back(finding_of_loss(snapshot, loss));
}

std::vector<Finding> past_mishaps(const Snapshot& snapshot) {
  std::vector<Finding> mishaps;
  for (const Loss& loss : snapshot.losses) {
    const std::int64_t over_ms = snapshot.at_ms - loss.last_ms - mishap_over_after_ms;
    if (!loss.is_gap() && over_ms >= 0 && over_ms < mishap_recent_ms && !is_alerting(loss, snapshot.at_ms))
      mishaps.push_back(finding_of_loss(snapshot, loss));
  }
  for (const Agent& agent : snapshot.agents) {
    const auto period = long_unheard_period(snapshot, agent);
    if (!period || is_long_and_goes_on(*period, snapshot.at_ms)) continue;
    const std::string note =
        duration_text(to_millis(period->until - period->from)) + ": " + explain_unheard(period->reason);
    mishaps.push_back({"unheard", agent.name, note, period->from.value(), "", agent.site()});
  }
  return mishaps;
}

}  // namespace edgelog::ops
