#include "cloud-broker/tier/backup.h"

#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/tier/sealing.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::broker::tier {

Buffer encode(const Backup& backup) { return seal_message(disklog::SealedKind::tier_backup, backup); }

Result<Backup> decode_backup(Bytes stored, const std::string& key) {
  return unseal_message<Backup>(disklog::SealedKind::tier_backup, stored, key);
}

std::string backups_prefix(std::string_view generation) { return fmt::format("{}/backups/", generation); }

std::string backup_key(std::string_view generation, BackupPosition position, WallMillis at, std::uint64_t random) {
  return fmt::format("{}{:016}-{}-{:014}-{:08x}.backup", backups_prefix(generation), position.end.value(),
                     std::max(0, position.epoch.value()), std::max<std::int64_t>(0, at.value()), random >> 32);
}

// It sorts before all backups, so the first page of a listing has it.
std::string successor_key(std::string_view generation, std::string_view successor) {
  return fmt::format("{}0-successor-{}", backups_prefix(generation), successor);
}

BackupListing parse_backup_listing(std::string_view generation, std::vector<std::string> keys) {
  const std::string prefix = backups_prefix(generation), marker = successor_key(generation, "");
  std::ranges::sort(keys);
  BackupListing backups;
  for (const std::string& key : keys) {
    if (key.starts_with(marker) && key != marker) backups.successors.push_back(key.substr(marker.size()));
    if (!key.starts_with(prefix) || !key.ends_with(".backup")) continue;
    std::string_view rest = std::string_view(key).substr(prefix.size());
    const auto end = text::to_number<std::int64_t>(text::take_until(rest, '-'));
    const auto epoch = text::to_number<std::int32_t>(text::take_until(rest, '-'));
    if (!end || !epoch) continue;
    backups.backups.push_back(key);
    backups.newest = BackupPosition{Offset{*end}, LeaderEpoch{*epoch}};
  }
  return backups;
}

}  // namespace edgelog::broker::tier
