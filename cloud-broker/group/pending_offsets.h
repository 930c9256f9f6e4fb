#pragma once
// Offsets that were committed inside transactions whose markers have not arrived. Of two records for one key, the
// later one in the log wins, whichever commits first, because compaction keeps that one. Shard thread only.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cloud-broker/group/records.h"

namespace edgelog::broker::group {

class PendingOffsets {
 public:
  void add(ProducerId producer, const OffsetKey& key, const CommittedOffset& offset);
  // A plain commit or a tombstone follows them in the log.
  void supersede(const OffsetKey& key) { writes_.erase(key); }
  // Ends the producer's transaction, and returns the offsets that take effect.
  std::vector<std::pair<OffsetKey, CommittedOffset>> end(ProducerId producer, bool commit);

  bool contains(const OffsetKey& key) const { return writes_.contains(key); }
  // The last one in the log. `key` must be pending.
  const CommittedOffset& latest(const OffsetKey& key) const { return writes_.at(key).back().offset; }
  std::vector<OffsetKey> keys() const;
  std::vector<OffsetKey> keys_of(const std::string& group) const;
  std::size_t size() const { return size_; }

 private:
  struct Write {
    ProducerId producer;
    CommittedOffset offset;
  };
  std::map<OffsetKey, std::vector<Write>> writes_;  // in log order
  std::map<ProducerId, std::set<OffsetKey>> by_producer_;
  std::size_t size_ = 0;  // keys in by_producer_
};

}  // namespace edgelog::broker::group
