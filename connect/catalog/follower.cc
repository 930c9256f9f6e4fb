#include "connect/catalog/follower.h"

#include <fmt/format.h>

#include "common/io/loop.h"
#include "common/text/utf8.h"

namespace edgelog::catalog {

Result<Follower> Follower::open(const rdkafka::KafkaSettings& kafka, std::string topic) {
  // Its other requests queue behind a fetch, and it holds what it has fetched until the next call.
  rdkafka::KafkaSettings own = kafka;
  own.properties.emplace_back("fetch.wait.max.ms", "200");
  own.properties.emplace_back("queued.max.messages.kbytes", "4096");
  auto log = rdkafka::KafkaReader::open_alone(own);
  if (!log) return log.error();
  return Follower(std::move(*log), std::move(topic));
}

Status Follower::catch_up(const std::atomic<bool>& stop, const Take& take) {
  if (const auto places = log_->partitions(place_.topic); !places)
    return places.error().code == Code::not_found ? Status(Ok{}) : places.error();
  const auto ends = log_->ends(place_);
  if (!ends) return ends.error();
  if (generation_ != log_->generation() || log_->positions().at(place_) > ends->end) {
    TRY(log_->read_from({{place_, ends->first}}));
    generation_ = log_->generation();
  }
  const Instant give_up = io::boottime_now() + seconds(5);
  while (!stop && generation_ == log_->generation() && io::boottime_now() < give_up) {
    if (log_->positions().at(place_) >= ends->end) return Ok{};
    std::vector<rdkafka::Record> records;
    log_->poll(10'000, 4 << 20, milliseconds(100), records);
    for (const rdkafka::Record& record : records)
      if (record.key && text::is_utf8(*record.key)) take(*record.key, record.value);
  }
  return Error{Code::timeout, fmt::format("topic {} is not read to its end yet", place_.topic)};
}

}  // namespace edgelog::catalog
