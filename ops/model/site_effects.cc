#include "ops/model/site_effects.h"

#include <fmt/core.h>

#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

using AgentNames = std::vector<std::string>;  // sorted

AgentNames names_missing_from(const AgentNames& others, const AgentNames& names) {
  AgentNames missing;
  std::ranges::set_difference(names, others, std::back_inserter(missing));
  return missing;
}

AgentNames agents_seen(const Sight& sight, const Building& building) {
  AgentNames seen;
  for (const Assignment& one : building.agents)
    if (sight.sees(building, one)) seen.push_back(one.agent);
  return seen;
}

void add_viewer(std::vector<std::string>& list, const std::string& user, const AgentNames& agents,
                const Building& building) {
  if (agents.empty()) return;
  list.push_back(agents.size() == building.agents.size() ? user : fmt::format("{} (only {})", user, joined(agents)));
}

fleet::Labels labels_or_none(const std::shared_ptr<const fleet::Labels>& labels) {
  return labels ? *labels : fleet::Labels{};
}

std::vector<std::string> changes_between(const Building& before, const Building& after) {
  std::vector<std::string> changes;
  const AgentNames served = before.agent_names(false), serving = after.agent_names(false);
  for (const std::string& agent : names_missing_from(served, serving)) changes.push_back(agent + " serves it");
  for (const std::string& agent : names_missing_from(serving, served)) changes.push_back(agent + " leaves it");
  fleet::Labels old_labels = labels_or_none(before.labels), new_labels = labels_or_none(after.labels);
  for (const auto& [name, value] : old_labels) new_labels.try_emplace(name);
  for (const auto& [name, value] : new_labels)
    if (const std::string& old = old_labels[name]; old != value)
      changes.push_back(
          fmt::format("label {}: {} -> {}", name, old.empty() ? "none" : old, value.empty() ? "none" : value));
  return changes;
}

bool have_same_agent_labels(const Building& before, const Building& after) {
  const auto labels = [](const Assignment& one) { return labels_or_none(one.labels); };
  return std::ranges::equal(before.agents, after.agents, {}, labels, labels);
}

}  // namespace

std::string SiteEffect::text() const {
  std::vector<std::string> parts = changes;
  if (!gained.empty()) parts.insert(parts.begin(), "now seen by " + first_of(gained));
  if (!lost.empty()) parts.insert(parts.begin(), "no longer seen by " + first_of(lost));
  std::string line;
  for (const std::string& part : parts) line += (line.empty() ? "" : "; ") + part;
  return line;
}

std::vector<SiteEffect> effects_between(const std::vector<Building>& before, const std::vector<Building>& after,
                                        const Viewers& viewers) {
  std::vector<std::pair<std::string, Sight>> sights;
  for (const auto& [user, scope] : viewers) sights.emplace_back(user, Sight(scope));
  const Building absent;
  std::vector<SiteEffect> effects;
  for (const Building& now : after) {
    const Building* const known = find_named(before, now.name);
    const Building& old = known ? *known : absent;
    SiteEffect effect{now.name, changes_between(old, now)};
    if (effect.changes.empty() && have_same_agent_labels(old, now)) continue;
    for (const auto& [user, sight] : sights) {
      const AgentNames saw = agents_seen(sight, old), sees = agents_seen(sight, now);
      // Whoever saw the whole site gains nothing by its new agent.
      if (saw.empty() || saw.size() < old.agents.size())
        add_viewer(effect.gained, user, names_missing_from(saw, sees), now);
      add_viewer(effect.lost, user, names_missing_from(sees, saw), old);
      if (!saw.empty() && saw.size() == old.agents.size() && sees == saw && sees.size() < now.agents.size())
        effect.changes.push_back(
            fmt::format("{} sees only {} there; `edgelog user add --sites` can name the site", user, joined(sees)));
    }
    if (!effect.text().empty()) effects.push_back(std::move(effect));
  }
  return effects;
}

std::vector<std::string> viewers_of(const Building& building, const Viewers& viewers) {
  std::vector<std::string> list;
  for (const auto& [user, scope] : viewers) add_viewer(list, user, agents_seen(Sight(scope), building), building);
  return list;
}

std::string first_of(const std::vector<std::string>& names) {
  constexpr std::ptrdiff_t named_max = 20;
  if (std::ssize(names) <= named_max) return joined(names);
  return fmt::format("{} and {} more", joined({names.begin(), names.begin() + named_max}),
                     count_text(std::ssize(names) - named_max));
}

}  // namespace edgelog::ops
