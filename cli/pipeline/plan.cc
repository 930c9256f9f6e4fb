#include "cli/pipeline/plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"
#include "ops/model/format.h"

namespace edgelog::ops::applying {
namespace {

// Which sites lack a bundle, and which workers a version, changes by itself. The serial stands for the jobs' details.
std::string effect_of(const Change& change) {
  const std::string line = fmt::format("{} {}", change.mark, change.text);
  if (change.stage == Stage::bundles) return line.substr(0, line.find(" at "));
  return fmt::format("{}\n{} {}", line, change.loss.empty(),
                     change.stage == Stage::definition ? "" : joined(change.details));
}

// Its jobs, and the topics that it names or that they write. Version 0.10 did not tell its topics from former ones.
std::set<std::string> jobs_and_topics_of(const pipeline::Definition& definition) {
  std::set<std::string> names = definition.memory.stated;
  if (!names.contains(stated_folder))
    for (const std::string& topic : definition.topics) names.insert(stated_topic + topic);
  std::erase_if(names, [](const std::string& name) { return !name.starts_with(stated_topic); });
  const auto jobs = read_jobs(definition.files);
  if (!jobs) return names;
  for (const std::string& topic : jobs->outputs()) names.insert(stated_topic + topic);
  for (const auto& [name, query] : jobs->queries) names.insert("query " + name);
  for (const pipeline::ConnectorText& connector : jobs->connectors) names.insert(connector.title());
  return names;
}

// CI passes --yes, so that alone must not let one team's folder remove another's.
void check_is_same_folder(const Planning& planning, const pipeline::Definition& before, Plan& plan) {
  if (planning.may_replace || !std::ranges::contains(plan.changes, '-', &Change::mark)) return;
  const std::set<std::string> applied = jobs_and_topics_of(before),
                              wanted = jobs_and_topics_of(planning.folder.definition);
  if (applied.empty() || std::ranges::any_of(wanted, [&](const std::string& name) { return applied.contains(name); }))
    return;
  plan.obstacles.push_back(
      fmt::format("this folder shares no job or topic with the one that {} has applied, and would remove what that "
                  "has; move its files into subfolders of that one, or add --allow-replace to replace it",
                  before.author));
}

}  // namespace

bool Plan::has_drift() const {
  return std::ranges::any_of(changes, [](const Change& change) { return !change.text.empty(); });
}

std::vector<std::string> Plan::effects_beyond(const Plan& agreed) const {
  std::set<std::string> known;
  for (const Change& change : agreed.changes) known.insert(effect_of(change));
  std::vector<std::string> more;
  for (const Change& change : changes)
    if (!change.text.empty() && !known.contains(effect_of(change)))
      more.push_back(fmt::format("{} {}", change.mark, change.text));
  return more;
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
  TRY(plan_left_settings(planning, before, plan));
  TRY(plan_lake(planning, before, plan));
  const auto buildings = TAKE(plan_sites(planning, before, plan));
  TRY(plan_logins(planning, before, plan));
  TRY(plan_devices(planning, buildings, plan));
  TRY(plan_jobs(planning, applied, buildings, plan));
  check_is_same_folder(planning, before, plan);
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
  if (lines.empty() && before != after)
    lines.emplace_back("the order of its lines differs, or a line after the first 100 KB");
  return lines;
}

std::string some_of(const std::vector<std::string>& names) {
  constexpr std::ptrdiff_t shown_max = 8;
  if (std::ssize(names) <= shown_max) return joined(names);
  return fmt::format("{} and {} more", joined({names.begin(), names.begin() + shown_max}),
                     count_text(std::ssize(names) - shown_max));
}

}  // namespace edgelog::ops::applying
