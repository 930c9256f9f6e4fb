#pragma once
// The topics as the last poll of the log found them, and what a poll changes that a site must hear of: a limit, a
// leader epoch, or an end that went back. An end that grows is no news. Pure.
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/uplink/site_list.h"

namespace edgelog::gateway {

struct LogChanges {
  bool all = false;  // it concerns every site
  std::set<std::string> topics;
  std::map<std::string, std::set<PartitionIndex>> partitions;
  bool any() const { return all || !topics.empty() || !partitions.empty(); }
  bool concerns(const std::string& topic, PartitionIndex partition) const;
};

class LogView {
 public:
  // The log has taken a batch, so its end lies behind that from now on.
  void answered(const uplink::BatchAnswer& answer);
  void poll_began();
  LogChanges polled(const uplink::TopicList& list);

  std::int64_t producer_memory_ms() const { return producer_memory_ms_; }
  // The partition that a stream has (`own`), or will get by rule 2. -1: it has none, and the topic is not listed.
  PartitionIndex partition_for(const std::string& agent, const std::string& topic, PartitionIndex own) const;
  // Nothing if the topic is not listed. If the partition's state is not known, it is a change when it becomes known.
  std::optional<uplink::SiteTopic> tell(const std::string& topic, PartitionIndex partition);

 private:
  struct Partition {
    uplink::TopicPartition polled;    // by the last poll; either field may be unknown
    uplink::TopicPartition answered;  // the highest end that an answer showed since that poll began
    LeaderEpoch epoch{-1};            // the last that was known
    Offset least_end{-1};             // known before the running poll began
    bool told_unknown = false;
  };
  struct Topic {
    std::int32_t message_bytes_max = 0;
    std::vector<Partition> partitions;
  };
  static bool update(Partition& partition, const uplink::TopicPartition& now);

  std::map<std::string, Topic, std::less<>> topics_;
  std::int64_t producer_memory_ms_ = 0;
};

}  // namespace edgelog::gateway
