#include "lake/catalog/follower.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/text/utf8.h"

namespace edgelog::catalog {

Result<Follower> Follower::open(const rdkafka::KafkaSettings& kafka, std::string topic) {
  // Its other requests queue behind a fetch, and it holds what it has fetched until the next call.
  rdkafka::KafkaSettings own = kafka;
  own.properties.emplace_back("fetch.wait.max.ms", "200");
  own.properties.emplace_back("queued.max.messages.kbytes", "4096");
  auto log = TAKE(rdkafka::KafkaReader::open_alone(own));
  return Follower(std::move(log), std::move(topic));
}

Status Follower::catch_up(const std::atomic<bool>& stop, const Take& take) {
  const auto places = log_->partitions(topic_);
  if (!places) return places.error().code == Code::not_found ? Status(Ok{}) : places.error();
  rdkafka::Positions ends;
  std::vector<std::pair<rdkafka::Place, std::int64_t>> firsts;
  bool continues = generation_ == log_->generation();
  for (const rdkafka::Place& place : *places) {
    const auto range = TAKE(log_->ends(place));
    ends[place] = range.end;
    firsts.emplace_back(place, range.first);
    continues = continues && log_->positions().contains(place) && log_->positions().at(place) <= range.end;
  }
  if (!continues) {
    TRY(log_->read_from(firsts));
    generation_ = log_->generation();
    ++starts_;
  }
  const Instant give_up = io::boottime_now() + seconds(5);
  while (!stop && generation_ == log_->generation() && io::boottime_now() < give_up) {
    if (std::ranges::all_of(ends, [&](const auto& end) { return log_->positions().at(end.first) >= end.second; }))
      return Ok{};
    std::vector<rdkafka::Record> records;
    log_->poll(10'000, 4 << 20, milliseconds(100), records);
    for (const rdkafka::Record& record : records)
      if (record.key && text::is_utf8(*record.key)) take(*record.key, record);
  }
  return Error{Code::timeout, fmt::format("topic {} is not read to its end yet", topic_)};
}

}  // namespace edgelog::catalog
