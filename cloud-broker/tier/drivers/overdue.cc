#include "cloud-broker/tier/drivers/overdue.h"

#include "cloud-broker/tier/drivers/lookups.h"

namespace edgelog::broker::tier {

namespace {
constexpr std::size_t counts_running_max = 64;
}  // namespace

std::optional<std::int64_t> Overdue::limit_ms(const PartitionId& partition) const {
  const Tier* const tier = environment_.tier(partition);
  Partition* const replica = tier != nullptr && !tier->empty() ? environment_.led_replica(partition) : nullptr;
  if (replica == nullptr || tier->whole || replica->settings().retention_ms < 0) return std::nullopt;
  const std::int64_t limit = environment_.wall.value() - replica->settings().retention_ms;
  if (tier->oldest.append_ms < 0 || tier->oldest.append_ms >= limit) return std::nullopt;
  const bool goes_anyway = retention_of(*replica, *tier, environment_.wall).takes(tier->oldest, tier->bytes);
  return goes_anyway ? std::nullopt : std::optional(limit);
}

void Overdue::tick() {
  std::erase_if(counted_, [this](const auto& each) { return !limit_ms(each.first); });
  for (const auto& [key, tier] : environment_.tiers) {
    const auto limit = limit_ms(id_of(key));
    if (!limit || tier.append_ms < *limit || running_ >= counts_running_max) continue;
    Counted& counted = counted_[id_of(key)];
    if (counted.again_at > environment_.now) continue;
    counted.again_at = environment_.now + environment_.settings.upload_interval;
    ++running_;
    const auto straddles = [limit](const Entry& page) {
      return page.first_append_ms < *limit && page.last_append_ms >= *limit;
    };
    get_opened(environment_.bucket, tier.manifest, straddles,
               [this, id = id_of(key), limit](const Result<Manifest>& manifest) {
                 --running_;
                 if (!manifest) return void(counted_[id].again_at = environment_.retry_time(damage_confirmations));
                 for (const Entry& entry : manifest->entries) {
                   if (entry.last_append_ms >= *limit) break;
                   counted_[id].end = entry.end;
                 }
               });
  }
}

std::int64_t Overdue::events(const PartitionId& partition) const {
  const auto limit = limit_ms(partition);
  if (!limit) return 0;
  const Tier& tier = *environment_.tier(partition);
  Offset end = tier.append_ms < *limit ? tier.end : tier.oldest.end;
  if (const auto found = counted_.find(partition); found != counted_.end()) end = std::max(end, found->second.end);
  return std::max<std::int64_t>(0, end - environment_.led_replica(partition)->log_start());
}

}  // namespace edgelog::broker::tier
