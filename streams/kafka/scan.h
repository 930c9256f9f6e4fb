#pragma once
// Reading the log: a reader with the settings of streams, and a pass over a fixed range of offsets. One thread.
#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "common/rdkafka/reader.h"
#include "streams/engine/evaluator.h"

namespace edgelog::streams {

using rdkafka::KafkaReader, rdkafka::KafkaSettings, rdkafka::Place, rdkafka::Positions, rdkafka::Record;

inline constexpr std::size_t poll_records = 1'000, poll_bytes = 4 << 20;
// Longer than a transaction may stay open by default.
inline constexpr Duration stall_max = seconds(90);

// The consumer group that stores a query's offsets.
inline std::string offsets_group(const std::string& query) { return "edgelog-streams." + query; }
inline std::string offsets_group(const Query& query) { return offsets_group(query.name); }
Result<std::unique_ptr<KafkaReader>> open_reader(KafkaSettings settings, const Query& query);

// For each partition, the first offset at or after `time`, or else its end. no_time gives its start.
Result<Positions> offsets_from(KafkaReader& reader, const std::vector<Place>& places, Millis time);
// For each partition, an offset from which it has all that `window` and later ones need. `ahead` is Checkpoint::ahead.
Result<Positions> offsets_needed(KafkaReader& reader, const Query& query, const std::vector<Place>& places,
                                 Millis window, Millis ahead);
// Of all input topics, in order.
Result<std::vector<Place>> input_partitions(KafkaReader& reader, const Query& query);

Event event_of(const Query& query, const KafkaReader& reader, const Record& record);
Output result_of(const KafkaReader& reader, const Record& record);
// Whether any task of the query wrote this record.
bool written_by(const Query& query, const KafkaReader& reader, const Record& record);

class Scan {
 public:
  using Take = std::function<Status(const Record&)>;

  // `until` is excluded. The reader serves nobody else meanwhile.
  static Result<Scan> between(KafkaReader& reader, const Positions& from, Positions until);
  // Until today's high watermarks, so it waits for open transactions and for the records behind them.
  static Result<Scan> since(KafkaReader& reader, const std::vector<Place>& places, Millis time);

  // The scan fails if no record comes for so long.
  void set_timeout(Duration timeout) { timeout_ = timeout; }
  Status step(const Take& take, Duration wait);
  bool done() const;
  Status finish(const Take& take, const std::atomic<bool>& stop);
  const Positions& until() const { return until_; }

 private:
  Scan(KafkaReader& reader, Positions until);
  Error stalled() const;

  KafkaReader* reader_;
  Positions until_;
  std::uint64_t generation_;
  Instant progress_;
  Duration timeout_ = stall_max;
};

}  // namespace edgelog::streams
