#include "cli/fleet/tally.h"

#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "cli/fleet/rollout.h"
#include "ops/adapters/terminal.h"
#include "ops/model/document.h"
#include "ops/model/format.h"

namespace edgelog::ops::cli {
namespace {

constexpr std::size_t reasons_shown_max = 20, names_shown_max = 5;

std::string counts_text(const std::map<std::string, std::int64_t>& counts) {
  std::vector<std::string> parts;
  parts.reserve(counts.size());
  for (const auto& [state, count] : counts) parts.push_back(fmt::format("{} {}", count_text(count), state));
  return joined(parts);
}

void print_outcome(const std::string& step, const std::string& agent, const SiteOutcome& outcome) {
  print_line(printable_json(document([&](Document& out) {
    out.put("name", agent);
    out.put("step", step);
    out.put("state", outcome.state);
    out.put("reason", outcome.reason);
    out.put("messages", outcome.messages);
  })));
}

}  // namespace

std::string some_names(std::vector<std::string> names) {
  const std::size_t more = names.size() - std::min(names.size(), names_shown_max);
  names.resize(names.size() - more);
  return joined(names) + (more == 0 ? "" : fmt::format(" and {} more", more));
}

void RolloutTally::say(const std::string& sentence) const { (json_ ? tell : print_line)(printable(sentence)); }

void RolloutTally::add(const std::string& step, const Outcomes& outcomes) {
  if (outcomes.empty()) return;
  std::map<std::string, std::int64_t> counts;
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const auto& [agent, outcome] : outcomes) {
    ++counts[outcome.state];
    states_[agent] = outcome.state;
    if (!outcome.reason.empty()) by_reason[fmt::format("{}: {}", outcome.state, outcome.reason)].push_back(agent);
    if (json_) print_outcome(step, agent, outcome);
  }
  say(fmt::format("{}: {}", step, counts_text(counts)));
  std::size_t shown = 0;
  for (const auto& [reason, agents] : by_reason)
    if (++shown <= reasons_shown_max) say(fmt::format("  {}: {}", some_names(agents), reason));
  if (shown > reasons_shown_max) say(fmt::format("  and {} more reasons; --json lists all", shown - reasons_shown_max));
  std::ignore = flush_output();  // the last flush reports a failure
}

int RolloutTally::finish() const {
  std::map<std::string, std::int64_t> counts;
  for (const auto& [agent, state] : states_) ++counts[state];
  say("in all: " + counts_text(counts));
  if (counts.contains("queued")) say("Offline sites apply their orders when they return; repeat the command to check.");
  if (counts.contains("under way")) say("Sites that are under way go on by themselves; repeat the command to check.");
  int code = 0;
  for (const auto& [state, count] : counts) {
    if (state == "queued" || state == "offline" || state == "under way" || state == "planned")
      code = exit_sites_away;
    else if (state != "applied" && state != "unchanged" && state != "accepted" && state != "without a bundle" &&
             state != "withdrawn")
      return 1;
  }
  return code;
}

}  // namespace edgelog::ops::cli
