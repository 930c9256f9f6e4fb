#include "common/audit/repeats.h"

#include <utility>

namespace edgelog::audit {

std::string Repeats::key_of(const Entry& entry, std::string_view variant) {
  Entry same = entry;
  same.time_ms = 0;
  same.from_ms /= 60'000;
  same.to_ms /= 60'000;
  return encode(same).append(variant);
}

bool Repeats::count(const std::string& key, const Entry& entry) {
  const auto found = kept_.find(key);
  if (found == kept_.end()) return false;
  ++found->second.sum.count;
  found->second.sum.time_ms = entry.time_ms;
  return true;
}

bool Repeats::admit(const std::string& user, Instant now) {
  if (now >= minute_ends_) {
    admitted_.clear();
    minute_ends_ = now + seconds(60);
  }
  return ++admitted_[user] <= new_per_minute_max;
}

void Repeats::remember(const std::string& key, const Entry& entry, Instant now) {
  if (kept_.size() >= kept_max) return;
  Kept kept{entry, now + period};
  kept.sum.id.clear();
  kept.sum.count = 0;
  kept.sum.detail += entry.detail.empty() ? "repeated" : "; repeated";
  kept_.emplace(key, std::move(kept));
}

std::vector<Entry> Repeats::expire(Instant now) {
  std::vector<Entry> sums;
  std::erase_if(kept_, [&](const auto& each) {
    const Kept& kept = each.second;
    if (kept.until <= now && kept.sum.count > 0) sums.push_back(kept.sum);
    return kept.until <= now;
  });
  return sums;
}

}  // namespace edgelog::audit
