#pragma once
// Lets a search read a topic's History in the order of offsets. Its ranges then begin below the log's start, so cursors
// stay offsets. The rows that restores took from the log get further ranges.
//
//   look_back.widen(ranges);                    // those of ranges_since()
//   ...                                         // cursors narrow them
//   TRY(look_back.open(cluster, search, ranges, bookmarks));
//   Scan scan(cluster, search, ranges);
//
// It must outlive the scan. One thread.
#include "lake/reader/history.h"
#include "lake/reader/lost_ranges.h"
#include "ops/kafka/scan.h"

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
  // Makes this the search's source of earlier events, and adds the lost ranges, unless `ranges` has them from an
  // earlier step. Without a table it keeps the ranges to the log. It asks nobody if the cursors have left the lake.
  Status open(Cluster& cluster, Search& search, std::vector<Range>& ranges, std::span<const Bookmark> cursors = {});
  // Instead of open(), for a caller who reads all rows of this history itself.
  void adopt(const Cluster& cluster, Search& search, const History& history);

  // For the next cursor's Bookmark::positions. Lost rows without a range count as passed.
  std::vector<std::int64_t> positions(std::span<const Range> ranges, RangeSide side) const;
  // Whether events of lost rows may come a second time, because the lake that gave them does not answer.
  bool has_gone_back() const { return has_gone_back_; }
  MissingPeriods missing() const;
  // Whether open() has found a table that got all that the log has deleted.
  bool makes_up_for_retention() const;

  std::int64_t end(PartitionIndex partition) const override;
  std::optional<std::int64_t> ended_ms(PartitionIndex partition) const override;
  Result<Step> read_some(const Search& search, Range& range, std::size_t bytes_max) const override;
  bool repeats(const EventView& event) override;
  Status renew(Cluster& cluster) override;

 private:
  // What the reader misses if the lake does not answer.
  enum class Need : std::uint8_t { nothing, lost_rows, all_rows };
  // Where it gets an event that a site has sent again after a restore.
  enum class Refills : std::uint8_t { from_log, from_rows };

  void attach(const Cluster& cluster, Search& search);
  Need need_of(const std::vector<Range>& ranges, std::span<const Bookmark> cursors) const;
  Status open_history(Cluster& cluster);
  void keep(const History& history);
  void open_for_refills();
  void add_lost_ranges(std::vector<Range>& ranges, std::span<const Bookmark> cursors);

  std::map<PartitionIndex, std::int64_t> log_from_;  // The log has no match below it.
  std::int64_t only_partition_ = unknown, first_offset_ = 0;
  sites::Period happened_;
  ClusterOptions login_;
  std::string topic_;
  lake::Selection selection_;
  std::optional<Archive> archive_;
  std::optional<Archive> for_refills_;  // Without archive_, the first possible repeat opens this one.
  MissingPeriods missing_;
  std::vector<lake::LostRows> lost_;
  std::int64_t lost_until_ms_ = 0;
  Need need_ = Need::nothing;
  Refills refills_ = Refills::from_log;
  bool has_gone_back_ = false;
};

}  // namespace edgelog::ops
