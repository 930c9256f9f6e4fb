#include "cli/backup/report.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/model/format.h"
#include "common/text/iso8601.h"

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

void add_list(std::vector<std::string>& lines, const std::string& heading, std::vector<std::string> items) {
  if (items.empty()) return;
  lines.push_back(heading);
  std::ranges::sort(items);
  for (std::size_t i = 0; i < std::min(items.size(), partitions_shown_max); ++i) lines.push_back("  " + items[i]);
  if (items.size() > partitions_shown_max)
    lines.push_back(fmt::format("  and {} more", items.size() - partitions_shown_max));
}

// The records that the file has are not lost, whatever became of their objects.
void add_damage(std::vector<std::string>& lines, const std::string& name, const restore::PartitionPlan& partition) {
  const restore::History& history = *partition.history;
  if (!history.damage.empty() && partition.history_end > partition.start)
    lines.push_back(fmt::format("{}: below offset {}, since {}", name, partition.history_end.value(), history.damage));
  for (const restore::Loss& loss : history.losses) {
    const bool is_later = partition.passes_file() && loss.end > history.settled_end;
    const Offset base = std::max(loss.base, loss.base < partition.history_end ? partition.start : history.settled_end);
    const Offset end = is_later ? loss.end : std::min(loss.end, partition.history_end);
    if (base < end)
      lines.push_back(fmt::format("{}: offsets {} to {}, since {}", name, base.value(), end.value() - 1, loss.why));
  }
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

std::vector<std::string> loss_lines(const restore::Plan& plan, const restore::Rollbacks& rollbacks, bool has_file) {
  std::vector<std::string> lines, ends, empty, damaged, unrecognised;
  for (const auto& [key, partition] : plan.partitions) {
    const std::string name = restore::partition_name(plan.metadata.controller, key);
    if (partition.source == restore::PartitionPlan::Source::none && !name.starts_with("__")) empty.push_back(name);
    if (!partition.history) continue;
    const restore::History& history = *partition.history;
    add_damage(damaged, name, partition);
    if (!history.producers_damage.empty())
      unrecognised.push_back(fmt::format("{}: {}", name, history.producers_damage));
    if (partition.passes_file() && history.tier.append_ms >= 0)
      ends.push_back(fmt::format("{}: after {}, from offset {}", name,
                                 text::format_iso8601(WallMillis{history.tier.append_ms}), partition.end.value()));
  }
  add_list(lines, "Lost: what these partitions had not uploaded yet.", std::move(ends));
  add_list(lines,
           has_file ? "Lost: all events of these partitions, which neither the file nor the bucket has."
                    : "Lost: all events of these partitions, which are not tiered or had uploaded nothing.",
           std::move(empty));
  add_list(lines, "Lost: these records are neither in the file nor, any longer, in the bucket.", plan.lost);
  add_list(lines, "Lost: the bucket no longer has these records, or their manifest.", std::move(damaged));
  add_list(lines, "Batches that producers repeat may be stored twice in these partitions.", std::move(unrecognised));
  add_list(lines, "Lost: these transactions were aborted, since the bucket may lack a part of them.",
           rollbacks.aborted);
  add_list(lines, "These transactions may be there in part.", rollbacks.doubtful);
  return lines;
}

std::vector<restore::Events> replaced_events(const restore::Plan& plan, const Inventory& replaced) {
  std::vector<restore::Events> all;
  for (const auto& [place, range] : replaced.partitions) {
    if (!range || place.first.starts_with("__")) continue;
    const auto restored = plan.partitions.find({replaced.controller.find(place.first)->id, place.second});
    const Offset from = restored != plan.partitions.end() ? std::max(range->start, restored->second.end) : range->start;
    if (from < range->end) all.push_back({fmt::format("{}-{}", place.first, place.second.value()), range->end - from});
  }
  return all;
}

std::string revocation_line(const ServerFiles::Sites& sites) {
  if (!sites.merged) return "Revocations: as at the backup. Repeat later ones: edgelog agent revoke --force NAME";
  if (sites.revoked_since.empty()) return "Revocations: none went back; this server's register was kept.";
  return "Revocations: none went back. These later ones were kept: " + cli::joined(sites.revoked_since) + ".";
}

}  // namespace edgelog::backup
