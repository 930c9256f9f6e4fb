#pragma once
// What the cluster has promised: each offset that any replica took for committed holds the same batch everywhere, for
// ever; an epoch has one leader, who has all that was committed before.
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/record/batch.h"
#include "common/record/check.h"
#include "tests/sim/cluster/node.h"

namespace edgelog::sim::cluster {

enum class Check : unsigned char {
  prefixes,
  leaders,
  complete,
  damage,
  acknowledged,
  once,
  latest,
  offsets,
  topics,
  progress,
  equal,
  deleted,
  freed,
  aged,
  removed,
  aborted,
  atomic,
  stable,
  ended,
  tiered_first,
  covered,
  cold,
  log_start,
  named,
  caught_up,
  one_owner,
  fenced,
  kept
};
inline constexpr std::array<std::string_view, 28> check_names{"committed prefixes are equal",
                                                              "an epoch has one leader",
                                                              "a new leader has all that was committed",
                                                              "no data is damaged without cause",
                                                              "acknowledged records are there",
                                                              "each record once, in order",
                                                              "the last value of each key stays",
                                                              "committed offsets never go back",
                                                              "topics stay",
                                                              "two of three make progress",
                                                              "replicas become equal",
                                                              "deleted records stay deleted",
                                                              "a full disk can be freed",
                                                              "a copy keeps its age",
                                                              "brokers can be removed",
                                                              "aborted records are never read",
                                                              "transactions are atomic",
                                                              "last stable offsets never go back",
                                                              "no transaction stays open",
                                                              "T1 records are stable, then tiered, then trimmed",
                                                              "T2 objects cover the history once",
                                                              "T3 cold reads are what was committed",
                                                              "T4 only retention and deletions move log start",
                                                              "T5 what is named exists",
                                                              "T6 uploads catch up and orphans go",
                                                              "no partition has two owners",
                                                              "a former owner cannot commit",
                                                              "a live member stays in its group"};

class Checker {
 public:
  struct Batch {
    Offset next;
    LeaderEpoch epoch;
    std::uint32_t crc = 0;
    ProducerId producer;
    Sequence first, last;
    bool transactional = false;
    std::int64_t max_timestamp = -1;
  };

  void observe(Node& node);
  // A leader that wakes from a pause can commit expired batches and delete them before its turn ends.
  void read_logs(Node& node);
  std::function<void(Node&)> elected;  // told of each leader once
  // Up to where some replica took it for committed.
  Offset committed(const PartitionId& partition) const;
  // A client was told that its batch lies there.
  void acknowledged(const PartitionId& partition, Offset base, std::uint32_t crc);
  // A client was told that the records before `start` are deleted.
  void deleted(const PartitionId& partition, Offset start);
  // A client asks for that. And how far any has asked, and the topic's retention.ms.
  void deleting(const PartitionId& partition, Offset start);
  Offset deletable(const PartitionId& partition) { return logs_[partition].deletable; }
  std::int64_t retention_ms(const PartitionId& partition) { return logs_[partition].retention_ms; }
  const Batch* batch_holding(const PartitionId& partition, Offset offset) const;  // null: none is committed there
  // The partition as producers see it: their sequences without a hole or a repeat.
  void check_sequences();
  void check_acknowledged();
  // Nothing where all replicas hold what is committed, and no more.
  std::string difference(const std::vector<std::unique_ptr<Node>>& nodes,
                         const std::function<std::size_t(const PartitionId&)>& replicas) const;

  // `otherwise`: gives the text where it does not hold.
  template <class Otherwise>
  bool expect(bool holds, Check check, const Otherwise& otherwise) {
    ++checks[static_cast<std::size_t>(check)];
    if (!holds && failure.empty())
      failure = std::string(check_names[static_cast<std::size_t>(check)]) + ": " + otherwise();
    return holds;
  }
  std::string failure;
  int flipped = -1;  // the machine on whose disk bits have flipped
  std::array<std::uint64_t, check_names.size()> checks{};
  std::uint64_t batches() const;

 private:
  struct Log {
    std::map<Offset, Batch> batches;  // by base
    Offset start{0}, end{0}, deletable{0};
    std::int64_t retention_ms = -1;
    bool compacted = false;
  };
  struct Elected {
    NodeId leader;
    std::optional<Offset> committed = {};  // by those before it, when a majority had confirmed it
  };
  void take(const Node& node, const PartitionId& partition, Bytes run);
  Offset committed_before(const PartitionId& partition, LeaderEpoch epoch) const;
  void look_at_leader(Node& node, const edgelog::broker::Partition& partition);
  void read_log(Node& node, edgelog::broker::Partition& partition);

  std::map<PartitionId, Log> logs_;
  std::map<std::pair<PartitionId, LeaderEpoch>, Elected> leaders_;
  std::map<std::pair<PartitionId, Offset>, std::uint32_t> acknowledged_;
};

}  // namespace edgelog::sim::cluster
