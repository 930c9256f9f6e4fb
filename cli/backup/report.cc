#include "cli/backup/report.h"

#include <fmt/format.h>

#include <algorithm>

#include "ops/model/format.h"

namespace edgelog::backup {
namespace {

constexpr std::size_t partitions_shown_max = 20;

void add_list(std::vector<std::string>& lines, const std::string& heading, std::vector<std::string> items) {
  if (items.empty()) return;
  lines.push_back(heading);
  std::ranges::sort(items);
  for (std::size_t i = 0; i < std::min(items.size(), partitions_shown_max); ++i) lines.push_back("  " + items[i]);
  if (items.size() > partitions_shown_max)
    lines.push_back(fmt::format("  and {} more", items.size() - partitions_shown_max));
}

void add_damage(std::vector<std::string>& lines, const std::string& name, const restore::PartitionPlan& partition) {
  for (const restore::Loss& hole : restore::holes_in(partition))
    lines.push_back(
        hole.why == partition.history->damage
            ? fmt::format("{}: below offset {}, since {}", name, hole.end.value(), hole.why)
            : fmt::format("{}: offsets {} to {}, since {}", name, hole.base.value(), hole.end.value() - 1, hole.why));
}

}  // namespace

std::string users_line(const UserRecords& restored) {
  std::vector<std::string> all;
  all.reserve(restored.size());
  for (const auto& [name, records] : restored) all.push_back(name);
  return "Users: " + (all.empty() ? "none" : ops::joined(all)) + ".";
}

std::vector<std::string> user_lines(const UserRecords& restored, const UserRecords* replaced) {
  std::vector<std::string> lines{users_line(restored)}, back, changed, gone;
  if (replaced == nullptr) {
    if (!restored.empty())
      lines.emplace_back("  Repeat every removal and change of a password or right since the backup.");
    return lines;
  }
  for (const auto& [name, records] : restored) {
    const auto later = replaced->find(name);
    if (later == replaced->end())
      back.push_back(name);
    else if (later->second != records)
      changed.push_back(name);
  }
  for (const auto& [name, records] : *replaced)
    if (!restored.contains(name)) gone.push_back(name);
  if (!back.empty()) lines.push_back("  Removed since, and BACK; remove them again: " + ops::joined(back));
  if (!changed.empty()) lines.push_back("  With their earlier password or rights: " + ops::joined(changed));
  if (!gone.empty()) lines.push_back("  Added since, and gone: " + ops::joined(gone));
  return lines;
}

std::vector<std::string> loss_lines(const restore::Plan& plan) {
  std::vector<std::string> lines, damaged, unrecognised;
  for (const auto& [key, partition] : plan.partitions) {
    if (!partition.history) continue;
    const std::string name = restore::partition_name(plan.metadata.controller, key);
    add_damage(damaged, name, partition);
    if (!partition.history->producers_damage.empty())
      unrecognised.push_back(fmt::format("{}: {}", name, partition.history->producers_damage));
  }
  add_list(lines, "Lost: these records are neither in the file nor, any longer, in the bucket.", plan.lost);
  add_list(lines, "Lost: the bucket no longer has these records, or their manifest.", std::move(damaged));
  add_list(lines, "Batches that producers repeat may be stored twice in these partitions.", std::move(unrecognised));
  return lines;
}

std::vector<std::string> rollback_lines(const restore::Rollbacks& rollbacks) {
  std::vector<std::string> lines;
  add_list(lines, "Lost: these transactions were aborted, since the bucket may lack a part of them.",
           rollbacks.aborted);
  add_list(lines, "These transactions may be there in part.", rollbacks.doubtful);
  return lines;
}

std::string revocation_line(const ServerFiles::Sites& sites) {
  if (!sites.merged) return "Revocations: as at the backup. Repeat later ones: edgelog agent revoke --force NAME";
  if (sites.revoked_since.empty()) return "Revocations: none went back; the later register was kept.";
  return "Revocations: none went back. These later ones were kept: " + ops::joined(sites.revoked_since) + ".";
}

}  // namespace edgelog::backup
