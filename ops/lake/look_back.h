#pragma once
// Lets a search reach back into the lake. Its ranges then begin below the log's start, so cursors stay offsets:
//
//   look_back.widen(ranges);                    // those of ranges_since()
//   ...                                         // cursors narrow them
//   TRY(look_back.open(cluster, search, ranges));
//   Scan scan(cluster, search, ranges);
//
// It must outlive the scan. One thread.
#include "ops/kafka/scan.h"
#include "ops/lake/archive.h"

namespace edgelog::ops {

// The rows that may match. It goes by event_time if the search names a period of that.
lake::Selection selection_of(const Search& search);

class LookBack final : public EarlierEvents {
 public:
  // Lets each range begin at `offset`; with `only`, just that of this partition.
  void widen(std::vector<Range>& ranges, std::int64_t only = unknown, std::int64_t offset = 0);
  // The period of event_time for a search that names none itself.
  void fall_back_on(sites::Period happened) { happened_ = happened; }
  // Undoes widen(), but not what has narrowed the ranges since.
  void keep_to_log(std::vector<Range>& ranges) const;
  // Makes this the search's source of earlier events, or else keeps the ranges to the log. It asks nobody if they
  // are in the log anyway.
  Status open(Cluster& cluster, Search& search, std::vector<Range>& ranges);

  std::optional<MissingPeriod> missing() const { return archive_ ? archive_->missing() : std::nullopt; }
  // Whether open() has found a table that got all that the log has deleted.
  bool makes_up_for_retention() const;

  std::int64_t end(PartitionIndex partition) const override;
  Result<Step> read_some(const Search& search, Range& range, std::size_t bytes_max) const override;
  bool repeats(const EventView& event) const override;
  Status renew(Cluster& cluster) override;

 private:
  Status open_archive(Cluster& cluster);

  std::map<PartitionIndex, std::int64_t> log_from_;  // The log has no match below it.
  sites::Period happened_;
  std::string topic_;
  lake::Selection selection_;
  std::optional<Archive> archive_;
};

}  // namespace edgelog::ops
