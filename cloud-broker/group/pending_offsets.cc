#include "cloud-broker/group/pending_offsets.h"

#include <algorithm>

namespace edgelog::broker::group {

void PendingOffsets::add(ProducerId producer, const OffsetKey& key, const CommittedOffset& offset) {
  std::vector<Write>& writes = writes_[key];
  std::erase_if(writes, [&](const Write& each) { return each.producer == producer; });
  writes.push_back({producer, offset});
  if (by_producer_[producer].insert(key).second) ++size_;
}

std::vector<std::pair<OffsetKey, CommittedOffset>> PendingOffsets::end(ProducerId producer, bool commit) {
  std::vector<std::pair<OffsetKey, CommittedOffset>> effective;
  const auto written = by_producer_.extract(producer);
  if (written.empty()) return effective;
  size_ -= written.mapped().size();
  for (const OffsetKey& key : written.mapped()) {
    std::vector<Write>& writes = writes_[key];
    if (const auto own = std::ranges::find(writes, producer, &Write::producer); own != writes.end()) {
      if (commit) effective.emplace_back(key, std::move(own->offset));
      writes.erase(commit ? writes.begin() : own, std::next(own));
    }
    if (writes.empty()) writes_.erase(key);
  }
  return effective;
}

std::vector<OffsetKey> PendingOffsets::keys() const {
  std::vector<OffsetKey> all;
  all.reserve(writes_.size());
  for (const auto& [key, writes] : writes_) all.push_back(key);
  return all;
}

std::vector<OffsetKey> PendingOffsets::keys_of(const std::string& group) const {
  std::vector<OffsetKey> found;
  for (auto each = writes_.lower_bound({group, {}, PartitionIndex{INT32_MIN}});
       each != writes_.end() && each->first.group == group; ++each)
    found.push_back(each->first);
  return found;
}

}  // namespace edgelog::broker::group
