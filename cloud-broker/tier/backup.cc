#include "cloud-broker/tier/backup.h"

#include <fmt/format.h>

#include <algorithm>

#include "cloud-broker/tier/keys.h"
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

std::optional<BackupPosition> position_of_backup(std::string_view key) {
  key.remove_prefix(key.rfind('/') + 1);
  const auto end = text::to_number<std::int64_t>(text::take_until(key, '-'));
  const auto epoch = text::to_number<std::int32_t>(text::take_until(key, '-'));
  return end && epoch ? std::optional(BackupPosition{Offset{*end}, LeaderEpoch{*epoch}}) : std::nullopt;
}

BackupListing parse_backup_listing(std::string_view generation, std::vector<std::string> keys) {
  const std::string prefix = backups_prefix(generation), marker = successor_key(generation, ""), spare = spare_key("");
  std::ranges::sort(keys);
  BackupListing listing;
  for (std::string& key : keys) {
    if (!key.starts_with(prefix)) continue;
    if (key.starts_with(marker) && key != marker) listing.successors.push_back(key.substr(marker.size()));
    if (auto claim = parse_claim(key)) listing.claims.push_back(std::move(*claim));
    if (key.ends_with(spare)) key.resize(key.size() - spare.size());
    const auto position = key.ends_with(".backup") ? position_of_backup(key) : std::nullopt;
    if (!position || (!listing.backups.empty() && listing.backups.back() == key)) continue;
    listing.backups.push_back(key);
    listing.newest = position;
    const std::vector<std::string> words = text::split(key.substr(prefix.size()), '-');
    listing.newest_at = WallMillis{words.size() > 2 ? text::to_number<std::int64_t>(words[2]).value_or(0) : 0};
  }
  return listing;
}

WallMillis in_use_until(const BackupListing& listing, std::string_view own_holder, WallMillis wall) {
  std::vector<Claim> claims = listing.claims;
  // A cluster of 0.4 makes no claims, but renews its backup while it uploads.
  if (claims.empty() && listing.successors.empty() && listing.newest)
    claims.push_back({{}, listing.newest_at + claim_duration(claim_interval_max), "0.4", {}});
  std::erase_if(claims, [own_holder](const Claim& claim) { return claim.holder == own_holder; });
  return claimed_until(claims, wall);
}

}  // namespace edgelog::broker::tier
