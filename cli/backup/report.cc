#include "cli/backup/report.h"

#include <fmt/format.h>

#include "cli/model/format.h"

namespace edgelog::backup {
namespace {

constexpr std::size_t partitions_shown_max = 50;

std::string went_back_text(const Inventory& restored, const std::pair<std::string, PartitionIndex>& place, Offset was) {
  const auto found = restored.partitions.find(place);
  const std::string name = fmt::format("{}-{}", place.first, place.second.value());
  if (found == restored.partitions.end())
    return fmt::format("  {}: created after the backup and gone; it ended at offset {}", name, was.value());
  const Offset end = found->second ? found->second->end : Offset{0};
  if (end >= was) return {};
  return fmt::format("  {}: went back from offset {} to {}", name, was.value(), end.value());
}

}  // namespace

std::vector<std::string> partition_lines(const Inventory& restored, const std::optional<Inventory>& replaced) {
  std::vector<std::string> details;
  std::int64_t count = 0;
  for (const auto& [place, range] : restored.partitions) {
    if (place.first.starts_with("__")) continue;
    ++count;
    if (range && !(replaced && replaced->partitions.contains(place) && replaced->partitions.at(place)))
      details.push_back(
          fmt::format("  {}-{}: continues at offset {}", place.first, place.second.value(), range->end.value()));
  }
  if (replaced) {
    std::vector<std::string> losses;
    for (const auto& [place, range] : replaced->partitions) {
      if (!range || place.first.starts_with("__")) continue;
      if (std::string line = went_back_text(restored, place, range->end); !line.empty())
        losses.push_back(std::move(line));
    }
    details.insert(details.begin(), losses.begin(), losses.end());
  }
  std::vector<std::string> lines{
      fmt::format("Partitions: {} restored, with the groups' offsets of that moment.", count)};
  const std::size_t shown = std::min(details.size(), partitions_shown_max);
  lines.insert(lines.end(), details.begin(), details.begin() + static_cast<std::ptrdiff_t>(shown));
  if (details.size() > shown) lines.push_back(fmt::format("  and {} more", details.size() - shown));
  return lines;
}

std::vector<std::string> user_lines(const Inventory& restored, const std::optional<Inventory>& replaced) {
  std::vector<std::string> all, back, changed, gone;
  for (const auto& [name, records] : restored.users) {
    all.push_back(name);
    if (!replaced) continue;
    const auto later = replaced->users.find(name);
    if (later == replaced->users.end())
      back.push_back(name);
    else if (later->second != records)
      changed.push_back(name);
  }
  std::vector<std::string> lines{"Users: " + (all.empty() ? "none" : cli::joined(all)) + "."};
  if (!replaced) {
    if (!all.empty()) lines.emplace_back("  Repeat every removal and change of a password or right since the backup.");
    return lines;
  }
  for (const auto& [name, records] : replaced->users)
    if (!restored.users.contains(name)) gone.push_back(name);
  if (!back.empty()) lines.push_back("  Removed since, and BACK; remove them again: " + cli::joined(back));
  if (!changed.empty()) lines.push_back("  With their earlier password or rights: " + cli::joined(changed));
  if (!gone.empty()) lines.push_back("  Added since, and gone: " + cli::joined(gone));
  return lines;
}

std::string revocation_line(const ServerFiles::Sites& sites) {
  if (!sites.merged) return "Revocations: as at the backup. Repeat later ones: edgelog agent revoke --force NAME";
  if (sites.revoked_since.empty()) return "Revocations: none went back; this server's register was kept.";
  return "Revocations: none went back. These later ones were kept: " + cli::joined(sites.revoked_since) + ".";
}

}  // namespace edgelog::backup
