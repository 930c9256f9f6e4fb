#include "cloud-broker/restore/generations.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/iso8601.h"

namespace edgelog::restore {
namespace {

namespace tier = broker::tier;

bool has_backup(const FoundGeneration& generation) { return generation.backup || !generation.damage.empty(); }

bool is_taken_over(const FoundGeneration& generation, const std::vector<FoundGeneration>& all) {
  return std::ranges::any_of(all, [&](const FoundGeneration& other) {
    return has_backup(other) &&
           (std::ranges::count(generation.listing.successors, other.name) > 0 ||
            (other.backup && std::ranges::count(other.backup->generation.owned, generation.name) > 0));
  });
}

// It never took over, and the cluster from which it was restored has outlived it.
bool was_rehearsal(const FoundGeneration& generation, const std::vector<FoundGeneration>& all) {
  if (!generation.backup) return false;
  const tier::Backup& own = *generation.backup;
  return std::ranges::any_of(all, [&](const FoundGeneration& other) {
    const auto continues = [&](const std::string& name) { return other.backup->generation.descends_from(name); };
    return other.backup && other.backup->at > own.at && other.backup->generation.borrowed.empty() &&
           std::ranges::any_of(own.generation.borrowed, continues);
  });
}

std::string generation_text(const FoundGeneration& generation) {
  if (!generation.backup)
    return fmt::format("one that cannot be read ({}): --generation {}", generation.damage, generation.name);
  const tier::Backup& backup = *generation.backup;
  return fmt::format("the one that ran until {} (id {}{}): --generation {}", text::format_iso8601(backup.at),
                     backup.cluster_id, backup.generation.borrowed.empty() ? "" : ", restored without --take-over",
                     generation.name);
}

}  // namespace

Result<FoundGeneration> choose_generation(const std::vector<FoundGeneration>& all, const std::string& wanted) {
  std::vector<const FoundGeneration*> candidates;
  std::string choices;
  for (const FoundGeneration& each : all) {
    if (!has_backup(each)) continue;
    choices += (choices.empty() ? "" : " or ") + generation_text(each);
    if (wanted.empty() ? !is_taken_over(each, all) && !was_rehearsal(each, all) : each.name == wanted)
      candidates.push_back(&each);
  }
  if (choices.empty())
    return Error{Code::not_found,
                 "there is no backup. Expected the url under [remote] of a cluster that had a tiered topic"};
  if (candidates.size() != 1) return Error{Code::invalid, "choose the cluster to restore, of " + choices};
  if (!candidates.front()->backup) return Error{Code::corrupt, candidates.front()->damage};
  return *candidates.front();
}

const FoundGeneration* successor_of(const std::vector<FoundGeneration>& all, const std::string& name) {
  for (const FoundGeneration& each : all)
    if (each.backup && !is_taken_over(each, all) && std::ranges::count(each.backup->generation.owned, name) > 0)
      return &each;
  const auto own = std::ranges::find(all, name, &FoundGeneration::name);
  return own != all.end() ? &*own : nullptr;
}

void borrow_heirs(tier::Generation& generation, const std::vector<FoundGeneration>& all) {
  for (std::size_t known = 0; known < generation.borrowed.size(); ++known) {
    const auto ancestor = std::ranges::find(all, generation.borrowed[known], &FoundGeneration::name);
    if (ancestor == all.end()) continue;
    std::vector<std::string> heirs = ancestor->listing.successors;
    for (const tier::Claim& claim : ancestor->listing.claims) heirs.push_back(claim.writes_to);
    for (const std::string& heir : heirs)
      if (!generation.descends_from(heir) && !heir.starts_with('.') && heir.find('/') == std::string::npos)
        generation.borrowed.push_back(heir);
  }
}

}  // namespace edgelog::restore
