#pragma once
// A topic's history: the rows of its lake and the records of its log as one, without what was taken back, and with a
// list of the periods that it lacks. Ad hoc queries, `consume` and the console all read through it; LookBack puts it
// into the order of offsets for those that need cursors. docs/internals/decisions/union-read.md has the design.
//
//   const auto history = History::open(cluster, topic, selection, Prefer::lake);
//   TRY(accept_missing(history->missing(), is_partial_accepted));
//   for (file : history->archive().files()) ...;  // the lake's share, by columns
//   TRY(history->read_log(cluster, tags, visit));   // the log's share
//
// It does not keep the cluster. Any number of threads may call it at once.
#include "lake/reader/archive.h"

namespace edgelog::ops {

class History {
 public:
  // It fails only if the log does. The cluster knows the topic.
  static Result<History> open(Cluster& cluster, const std::string& topic, lake::Selection selection, Prefer prefer,
                              QueryResults results = QueryResults::left_out);

  const Archive& archive() const { return archive_; }
  // Those that meet the selection. Whoever goes on in spite of them must say so.
  const MissingPeriods& missing() const { return missing_; }

  // Visits the log's share, partition by partition. The broker may leave out events of other sites or times, so the
  // caller still selects. Code::timeout if retention has deleted events meanwhile.
  Status read_log(Cluster& cluster, std::vector<sites::Tag> tags, const Reader::Visit& visit) const;

  // The same in steps, for a caller that unpacks in other threads: Reader::read_packed() of these ranges gives the
  // batches for unpack().
  Result<std::vector<Range>> log_ranges(Cluster& cluster) const;
  Reader log_reader(Cluster& cluster, std::vector<sites::Tag> tags) const;
  Status unpack(Bytes batches, const Range& range, const Reader::Visit& visit) const;

 private:
  History(Archive archive, MissingPeriods missing) : archive_(std::move(archive)), missing_(std::move(missing)) {}

  Archive archive_;
  MissingPeriods missing_;
};

}  // namespace edgelog::ops
