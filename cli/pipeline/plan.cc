#include "cli/pipeline/plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"
#include "ops/model/format.h"

namespace edgelog::ops::applying {

bool Plan::has_drift() const {
  return std::ranges::any_of(changes, [](const Change& change) { return !change.text.empty(); });
}

// Zones come before the rules that need them. Logins go before the definition that remembers who made them.
Result<Plan> make_plan(const Planning& planning) {
  TRY(planning.installation.cluster.refresh());
  const auto applied = TAKE(read_applied(planning.installation));
  const pipeline::Definition before = applied.newest.value_or(pipeline::Definition{});
  Plan plan;
  plan.definition = planning.folder.definition;
  plan.definition.serial = before.serial;
  TRY(plan_topics(planning, plan));
  note_former_topics(planning, before, plan);
  TRY(plan_lake(planning, before, plan));
  const auto buildings = TAKE(plan_sites(planning, plan));
  TRY(plan_logins(planning, before, plan));
  TRY(plan_devices(planning, buildings, plan));
  TRY(plan_jobs(planning, applied, plan));
  std::ranges::stable_sort(plan.changes, {}, &Change::stage);
  return plan;
}

std::vector<std::string> changed_lines(const std::string& before, const std::string& after) {
  constexpr std::size_t lines_max = 40, compared_bytes_max = 100'000;
  const std::vector<std::string> old = text::split(before.substr(0, compared_bytes_max), '\n'),
                                 now = text::split(after.substr(0, compared_bytes_max), '\n');
  std::vector<std::string> lines;
  for (const std::string& line : old)
    if (lines.size() < lines_max / 2 && std::ranges::count(now, line) == 0) lines.push_back("- " + line);
  for (const std::string& line : now)
    if (lines.size() < lines_max && std::ranges::count(old, line) == 0) lines.push_back("+ " + line);
  return lines;
}

std::string some_of(const std::vector<std::string>& names) {
  constexpr std::ptrdiff_t shown_max = 8;
  if (std::ssize(names) <= shown_max) return joined(names);
  return fmt::format("{} and {} more", joined({names.begin(), names.begin() + shown_max}),
                     count_text(std::ssize(names) - shown_max));
}

}  // namespace edgelog::ops::applying
