#pragma once
// Searches ranges of a topic's partitions, forwards or backwards, in small steps and bounded memory. Events of one
// partition keep their order; the partitions are merged by time. A scan can stop at any step: a new one over
// remaining() continues it, and no event is repeated or left out.
#include <deque>
#include <set>

#include "ops/kafka/earlier_events.h"

namespace edgelog::ops {

// What each partition holds from `from_ms` on (at_start, at_end or a time). With `only`, the other ranges are empty.
Result<std::vector<Range>> ranges_since(Cluster& cluster, const std::string& topic, std::int64_t from_ms,
                                        std::int64_t only = unknown);

struct Search {
  std::string topic;
  Filter filter;
  bool newest_first = false;
  std::size_t event_bytes_max = SIZE_MAX;
  std::function<bool(const EventView&)> also = {};  // a further condition, for the events that pass the filter
  // If there are any, each event that matches has a key within one of these paths.
  std::vector<std::string> within = {};
  sites::Period happened = {};       // Each event that matches has its event_time in this period.
  EarlierEvents* earlier = nullptr;  // With it, ranges may begin below the log's start.

  // For Reader::select_sites(). Empty if the events of any site may match.
  std::vector<sites::Tag> site_tags() const;
  // For Reader::select_period().
  sites::Period period() const {
    return happened == sites::Period{} ? sites::Period{filter.from_ms, filter.to_ms} : happened;
  }
  bool matches(const EventView& event) const { return filter.matches(event) && (!also || also(event)); }
};

class Scan {
 public:
  Scan(Cluster& cluster, Search search, const std::vector<Range>& ranges);

  // The next event, if it is known without reading.
  std::optional<Event> take();
  // Reads on in the partition that take() waits for.
  Status read();
  // Whether the next event has the place of this one, as rows may after a restore. A cursor cannot stand between them.
  bool has_twin_of(const Event& taken) const;
  bool finished() const { return queue_.empty(); }
  // Whether each partition has had its turn, and remaining() has shrunk. A scan must not stop earlier.
  bool under_way() const;
  std::vector<Range> remaining() const;
  std::int64_t remaining_offsets() const;
  // The offsets that it had to look at.
  std::int64_t received() const { return reader_.received(); }

 private:
  static constexpr std::int64_t unread = INT64_MIN;

  struct Lane {
    Range range;              // not read yet
    std::deque<Event> found;  // in the order of take()
    std::int64_t reached_ms = 0;
    std::int64_t step = 64;  // offsets to read next
  };

  Status read_lane(Lane& lane);
  Status read_earlier(Lane& lane, std::int64_t end);
  Status read_step(Lane& lane);
  std::int64_t step_size(const Lane& lane);
  std::optional<std::int64_t> time_at(PartitionIndex partition, std::int64_t offset);
  void requeue_first();

  Cluster& cluster_;
  Reader reader_;
  const Search search_;
  std::vector<Lane> lanes_;
  std::int64_t offsets_at_first_ = 0;
  std::set<std::pair<std::int64_t, std::size_t>> queue_;  // rank and index of each lane that is not finished
};

}  // namespace edgelog::ops
