#pragma once
// What the records of `__consumer_offsets` tell about each group that a recovery needs to know: how far it has read,
// and whether it also writes to the log. Pure.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cloud-broker/group/records.h"

namespace edgelog::broker::group {

struct GroupReader {
  struct Position {
    Offset offset;
    bool checks_results = false;
  };
  std::map<std::pair<std::string, PartitionIndex>, Position> positions;  // by topic and partition
  WallMillis committed_at{-1};
  WallMillis transacted_at{-1};  // of its latest commit in a transaction; -1: there is none
  std::string results = {};      // the result topic, if it is one of edgelog's queries

  bool reads(const std::string& topic) const;
  // It is a query that finds out by itself whether a recovery has lost its results (streams/core/marks.h).
  bool checks_results() const;
  // It is somebody else's, and its latest commit was not in a transaction. Nothing tells whether it writes at all.
  bool is_plain(const std::string& name) const;
};

class GroupReaders {
 public:
  // Takes the records in the log's order. Those of a `producer` count when its transaction commits.
  void add(const OffsetRecord& record, ProducerId producer);
  void end_transaction(ProducerId producer, bool commit);
  const std::map<std::string, GroupReader>& all() const { return readers_; }  // by group

 private:
  void apply(const OffsetRecord& record, bool in_transaction);

  std::map<std::string, GroupReader> readers_;
  std::map<ProducerId, std::vector<OffsetRecord>> open_;
};

}  // namespace edgelog::broker::group
