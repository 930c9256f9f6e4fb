#pragma once
// The events of a period, cut down to the fields that the SELECT names, in memory or in scratch files. They can be read
// in the order of the log, or bin by bin, where a bin has all events of some keys. Rows that come in the second order
// can be grouped by key in memory that hardly grows with their number. The rows of the lake come
// first in both, as they are grouped by key already.
#include <array>
#include <deque>
#include <functional>
#include <string>

#include "streams/ask/byte_writer.h"
#include "streams/engine/event.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

inline constexpr std::size_t key_bins = 64;
using TakeEvent = std::function<Status(const Event&)>;

// Some thousand consecutive events of one partition.
class EventBins {
 public:
  void add(const Query& query, const Event& event, std::string_view value);
  // Call it after the last add().
  void close();

 private:
  friend class EventStore;
  std::array<std::string, key_bins> bins_;
  std::string order_;  // the bin of each event
  struct Packed {
    Bucket bytes;  // the bins, and then the order
    std::array<std::size_t, key_bins + 1> starts{};
  } packed_;
};

// Some thousand rows of the lake, in runs of one key. Their values are JSON, or as in typed_values.h.
class EventRuns {
 public:
  // Returns the number of a new run.
  std::size_t begin_run(std::size_t source, std::string_view key);
  // `put_value` appends the event's value to the ByteWriter that it gets.
  void add(const Query& query, std::size_t run, const Event& event, const auto& put_value) {
    ByteWriter& to = runs_[run];
    to.put(event.time);
    if (query.names_times) to.put(event.event_time, event.arrival_time, Millis{event.time_uncertain});
    if (query.silence > 0) to.put(std::int32_t{event.partition}, std::int64_t{event.offset});
    const std::size_t start = to.begin_text();
    put_value(to);
    to.end_text(start);
  }
  // Call it after the last add().
  void close();

 private:
  friend class EventStore;
  std::vector<ByteWriter> runs_;
  std::vector<Bucket> blocks_;
};

// One thread adds. Afterwards any threads may read.
class EventStore {
 public:
  EventStore(const Query& query, const std::string& directory) : query_(query), scratch_(directory, query.scratch) {}

  Status add(EventBins& events);
  Status add(EventRuns& events);
  bool has_runs() const { return !blocks_.empty(); }
  Status replay(const TakeEvent& take) const;

  // A part of the order by bins, which is large enough to be worth a thread.
  struct Slice {
    std::size_t from = 0, to = 0;
    const Bucket* block = nullptr;  // If there is one, the slice is this block of runs instead.
  };
  std::vector<Slice> slices() const;
  Status replay(Slice slice, const TakeEvent& take) const;

 private:
  Status replay_block(const Bucket& block, const TakeEvent& take) const;

  const Query& query_;
  Scratch scratch_;
  std::deque<EventBins::Packed> portions_;
  std::deque<Bucket> blocks_;
  std::size_t resident_ = 0;
};

}  // namespace edgelog::streams
