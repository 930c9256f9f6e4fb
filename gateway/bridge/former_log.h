#pragma once
// The log that a fleet moves away from. It may hold a batch whose acknowledgement never reached the agent, and the new
// log would take that batch again. So this follows the former log's last day and collects the agents' producer ids,
// which the gateway then refuses: their agents go through rule 7, and look at both logs. One pass at a time:
//
//   metadata -> who is in the gateways' group -> ends and starts -> read up to the ends
//
// Only reads. Owner's thread only.
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/client/client.h"
#include "gateway/bridge/topic_rules.h"

namespace edgelog::gateway {

class FormerLog {
 public:
  // Agents must be told no longer a producer memory than this: what is older, they look for by themselves (rule 8).
  static constexpr Duration memory = seconds(86'400);

  struct Ports {
    client::Client& client;
    Timer& timer;
    std::function<WallMillis()> wall;
  };
  struct Events {
    std::function<void(const std::string& reason)> state;  // why the new log is not served; empty: it is
    std::function<void(const std::string& topic)> used;    // agents have written to it
    std::function<void()> closed;
  };
  FormerLog(std::string group, std::vector<TopicRule> rules, Ports ports, Events events);
  void start();
  void tick();
  Instant deadline() const { return next_; }

  // Its gateways have stopped, and all that they wrote has been read. Stays true.
  bool closed() const { return closed_; }
  bool has_producer(ProducerId id) const { return producers_.contains(id); }
  // 0 for a topic that it lacks; nothing before it has answered.
  std::optional<std::int32_t> partitions(const std::string& topic) const;

  struct Range {
    Offset start, end;
  };
  // As of the last pass; empty for a partition that it lacks.
  Range range(const client::TopicPartitionName& partition) const;

 private:
  using Name = client::TopicPartitionName;
  struct Followed {
    Range range{};
    Offset next{-1};  // to read; -1: not known yet
    int empty_fetches = 0;
  };
  using Partitions = std::map<Name, Followed>;

  void find_group();
  void count_gateways(NodeId coordinator);
  void ask_ranges();
  void ask_offsets(const std::vector<Name>& names, std::int64_t at, std::function<void(Followed&, Offset)> take,
                   std::function<void()> then);
  void ask_first_recent();
  void read_on(Partitions::iterator partition);
  void take_batches(const Name& name, Followed& followed, Bytes records);
  void finish_pass();
  void fail(const std::string& action, wire::ErrorCode error);
  void report(const std::string& reason);

  const std::string group_;
  const std::vector<TopicRule> rules_;
  Ports ports_;
  Events events_;
  Partitions followed_;
  std::set<ProducerId> producers_;
  Instant next_ = never;  // pass
  bool awaits_metadata_ = false, closed_ = false;
  std::size_t gateways_ = 0;
  Instant unattended_since_ = never, counted_at_{};
  std::string reported_;
};

}  // namespace edgelog::gateway
