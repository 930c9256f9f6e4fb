#pragma once
// The cursors that one request takes and returns. A cursor holds an offset for each partition, with the topic's id and
// the leader epochs, by which any console can tell later whether the log has gone back. After a restore,
// it also holds its positions in the rows that only the lake has. One thread.
#include "console/visit.h"
#include "lake/reader/look_back.h"

namespace edgelog::ops::console {

class Cursors {
 public:
  Cursors(const Visit& visit, Cluster& cluster, const LookBack& look_back)
      : visit_(visit), cluster_(cluster), look_back_(look_back) {}

  // Call it first, with the ranges that the request's period selects, one for each partition.
  Status begin(std::vector<Range>& ranges);
  // The end of the log that begin() has seen.
  const TopicPlace& end() const { return end_; }
  // Narrows one side of the ranges to the cursor in that parameter, if there is one. A cursor that the log has gone
  // back behind counts from where the two part. Code::invalid: it is no cursor of this topic.
  Status apply(std::string_view parameter, std::vector<Range>& ranges, RangeSide side);
  // Keeps the request away from lost rows, as if a cursor had passed them.
  void pass_lost_rows() { applied_.emplace_back(); }
  // For LookBack::open().
  const std::vector<Bookmark>& applied() const { return applied_; }
  // Call it once `look_back` is open. Lost ranges may follow those of the partitions.
  std::string of(const std::vector<Range>& ranges, RangeSide side) const;
  // Returns "restore" or "retention" if that has overtaken a cursor, and else nothing. Call it after reading, because
  // retention may delete meanwhile.
  Result<std::string_view> overtaken_by() const;
  // Spares overtaken_by() its request, if the log still had the cursors' offsets when their events were fetched.
  void rule_out_retention() { resumed_at_.clear(); }
  // Whether a viewer's cursor was made while it saw other agents or sites. It has passed the events of any new ones.
  bool scope_changed() const { return scope_changed_; }

 private:
  Result<std::string> opened(std::string_view parameter) const;
  Result<std::int64_t> surviving_offset(std::size_t partition, EpochOffset given) const;
  Bookmark::Age age_of(const std::vector<EpochOffset>& places) const;

  const Visit& visit_;
  Cluster& cluster_;
  const LookBack& look_back_;
  std::vector<Bookmark> applied_;
  std::int64_t topic_mark_ = 0;  // a part of the topic's id
  std::string scope_mark_;       // a hash of whose events a viewer sees; empty if there are none
  TopicPlace end_;
  std::vector<Range> selected_;
  std::map<std::size_t, std::int64_t> resumed_at_;  // by partition, where the cursors wanted reading to begin
  bool went_back_ = false, scope_changed_ = false;
};

}  // namespace edgelog::ops::console
