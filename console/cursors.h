#pragma once
// The cursors that one request takes and returns. A cursor holds an offset for each partition, with the topic's id and
// the leader epochs, by which any console can tell later whether the log has gone back. One thread.
#include "console/visit.h"
#include "ops/kafka/epochs.h"
#include "ops/kafka/reader.h"

namespace edgelog::ops::console {

using RangeSide = std::int64_t Range::*;

class Cursors {
 public:
  Cursors(const Visit& visit, Cluster& cluster) : visit_(visit), cluster_(cluster) {}

  // Call it first, with the ranges that the request's period selects, one for each partition.
  Status begin(std::vector<Range>& ranges);
  // Narrows one side of the ranges to the cursor in that parameter, if there is one. A cursor that the log has gone
  // back behind counts from where the two part. Code::invalid: it is no cursor of this topic.
  Status apply(std::string_view parameter, std::vector<Range>& ranges, RangeSide side);
  std::string of(const std::vector<Range>& ranges, RangeSide side) const;
  // Returns "restore" or "retention" if that has overtaken a cursor, and else nothing. Call it after reading, because
  // retention may delete meanwhile.
  Result<std::string_view> overtaken_by() const;
  // Whether a viewer's cursor was made while it saw other agents or sites. It has passed the events of any new ones.
  bool scope_changed() const { return scope_changed_; }

 private:
  Result<std::string> opened(std::string_view parameter) const;
  Result<std::int64_t> surviving_offset(std::size_t partition, EpochOffset given) const;

  const Visit& visit_;
  Cluster& cluster_;
  std::int64_t topic_mark_ = 0;  // a part of the topic's id
  std::string scope_mark_;       // a hash of whose events a viewer sees; empty if there are none
  std::vector<EpochOffset> ends_;
  std::vector<Range> selected_;
  std::map<std::size_t, std::int64_t> resumed_at_;  // by partition, where the cursors wanted reading to begin
  bool went_back_ = false, scope_changed_ = false;
};

}  // namespace edgelog::ops::console
