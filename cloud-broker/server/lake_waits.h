#pragma once
// Makes retention by age wait up to a week for events that a lake, or a sink of a topic that a lake keeps, has yet to
// store, while a third of the disk is free. It reads the offsets of their groups from all coordinators. Until it has
// done so once, all retention by age waits. Shard thread only.
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cloud-broker/server/world.h"

namespace edgelog::broker {

class LakeWaits {
 public:
  // `cluster` is null for a broker that is alone.
  LakeWaits(World& world, Replication* cluster);

  void end_of_turn(Instant now);
  // One line for each lake or sink for which expired events stay, each ending in a newline.
  std::string problem_text(WallMillis wall) const;

 private:
  struct Position {
    Offset offset;
    std::string group;
  };
  // Of the lake or sink that is furthest behind, by topic and partition.
  using Positions = std::map<std::pair<std::string, PartitionIndex>, Position>;

  static void keep_lower(Positions& positions, const Positions::key_type& partition, Position position);
  void note_position(const Positions::key_type& partition, Position position);
  std::optional<std::set<NodeId>> other_coordinators() const;
  void read_own_groups();
  template <class Response, class Request, class Take>
  void ask(NodeId node, const Request& request, Take take);
  void ask_for_groups(NodeId node);
  void ask_for_offsets(NodeId node, const std::string& group);
  void finish_round();
  void tell_partitions();
  bool keeps_expired(Partition& partition, WallMillis wall) const;

  World& world_;
  Replication* const cluster_;
  std::optional<Positions> known_, last_round_;
  Positions round_;
  std::set<std::string> lake_topics_;  // of that round
  int unanswered_ = 0;
  bool is_round_whole_ = false;
  Instant next_round_at_{};
};

}  // namespace edgelog::broker
