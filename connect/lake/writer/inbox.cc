#include "connect/lake/writer/inbox.h"

#include <fmt/format.h>

#include "common/base/log.h"

namespace edgelog::lake {

void Inbox::forget() {
  next_.clear();
  requests_.clear();
  replies_.clear();
}

Result<bool> Inbox::catch_up() {
  const auto ends = log_.ends(erasures_topic);
  if (!ends && ends.error().code == Code::not_found) {
    next_.clear();
    return false;
  }
  if (!ends && ends.error().what.find("uthoriz") != std::string::npos)
    return Error{Code::io, fmt::format("a lake must read and write the topic {}, which has the requests to erase; give "
                                       "this user the right with `edgelog user add USER --role lake`",
                                       erasures_topic)};
  if (!ends) return ends.error();
  SideReader::Spans spans;
  for (const auto& [partition, range] : *ends) {
    const std::int64_t from = next_[partition] > range.end ? range.first : std::max(next_[partition], range.first);
    if (from < range.end) spans[partition] = {from, range.end};
  }
  TRY(log_.read(erasures_topic, spans, [&](std::int32_t, const rdkafka::Record& record) { take(record); }));
  for (const auto& [partition, range] : *ends) next_[partition] = range.end;
  return !spans.empty();
}

void Inbox::take(const rdkafka::Record& record) {
  const std::string key(record.key.value_or(""));
  if (is_reply_key(key))
    replies_.insert(key);
  else if (!record.value)
    requests_.erase(key);
  else if (auto request = decode_request(key, *record.value))
    requests_[key] = std::move(*request);
  else
    LOG(warning, "{}: offset {} of {} is no request that this release knows; ignoring it", lake_, record.offset,
        erasures_topic);
}

Status Inbox::reply(const std::string& id, const Reply& reply) {
  const std::string key = reply_key(id, lake_);
  if (!writer_) {
    auto writer = rdkafka::KafkaWriter::open(kafka_);
    if (!writer) return writer.error();
    writer_ = std::move(*writer);
  }
  writer_->look_up(erasures_topic);
  TRY(writer_->send(erasures_topic, key, encode(reply), {}, nullptr));
  TRY(writer_->flush());
  replies_.insert(key);
  LOG(info, "{}: request {} erased {} rows of {}", lake_, id, reply.rows, requests_[id].topic);
  return Ok{};
}

}  // namespace edgelog::lake
