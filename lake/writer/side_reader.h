#pragma once
// Asks the log questions and reads single records, without disturbing the reader of the events. One thread.
#include <atomic>
#include <functional>
#include <map>
#include <memory>

#include "common/rdkafka/follower.h"
#include "common/refill/resume.h"
#include "lake/iceberg/metadata.h"
#include "lake/tables/reach.h"

namespace edgelog::lake {

using refill::LogFacts, refill::Resumption;

using TablePositions = std::map<std::int32_t, Position>;

std::uint64_t hash_of(const rdkafka::Record& record);

class SideReader {
 public:
  static Result<SideReader> open(rdkafka::KafkaSettings kafka, const std::atomic<bool>& stop);

  // Both give the topic's partitions by their index. Code::not_found if there is no such topic.
  Result<std::map<std::int32_t, rdkafka::Ends>> ends(const std::string& topic);
  Result<std::map<std::int32_t, LogFacts>> facts(const std::string& topic, const TablePositions& positions);
  // The ends of ends() stop at a producer's open transaction. These include it, and the records behind it.
  Result<rdkafka::Positions> high_watermarks(const std::string& topic);
  // Which records of the topic the request applies to.
  Result<Reach> reach_of(const Request& request);

  // Calls `visit` for the records of each partition from the first offset up to the second.
  using Spans = std::map<std::int32_t, std::pair<std::int64_t, std::int64_t>>;
  Status read(const std::string& topic, Spans spans,
              const std::function<void(std::int32_t partition, const rdkafka::Record&)>& visit);

  Status follow(rdkafka::Follower& topic, const rdkafka::Follower::Take& take) {
    return topic.read_on(*reader_, take, *stop_);
  }

  Status usable() const { return reader_->usable(); }

 private:
  SideReader(std::unique_ptr<rdkafka::KafkaReader> reader, const std::atomic<bool>& stop)
      : reader_(std::move(reader)), stop_(&stop) {}
  Status read_on(const std::string& topic, const Spans& spans);

  std::unique_ptr<rdkafka::KafkaReader> reader_;
  const std::atomic<bool>* stop_;
};

}  // namespace edgelog::lake
