// DescribeLogDirs (35), versions 1-5: the data directory of this broker, and how many bytes of each partition lie
// there, of all topics or of those that are named; what is not here is left out. Each broker answers for itself.
// Refuses: 31, 42 (too many partitions).
#include "common/wire/describe_log_dirs.h"

#include <algorithm>
#include <utility>

#include "cloud-broker/server/handlers/handlers.h"
#include "cloud-broker/server/handlers/shared.h"

namespace edgelog::broker {

namespace {

using LogDirsResponse = wire::DescribeLogDirsResponse;

void add(const World& world, const Topic& topic, PartitionIndex index, LogDirsResponse::Result::Topic& out) {
  const Partition* const partition = world.find(topic, index);
  if (partition == nullptr) return;
  const std::int64_t lag = partition->committed().value() - partition->end().value();
  out.partitions.push_back(
      {index, static_cast<std::int64_t>(partition->size_bytes()), std::max<std::int64_t>(lag, 0), false});
}

}  // namespace

void handle_describe_log_dirs(World& world, const Context& context, const wire::DescribeLogDirsRequest& request) {
  LogDirsResponse response;
  LogDirsResponse::Result& here = response.results.emplace_back();
  here.log_dir = world.settings.data_directory;
  here.usable_bytes = world.store.metrics().free_bytes.value();
  const auto finish = [&](LogDirsResponse::Result::Topic&& topic) {
    if (!topic.partitions.empty()) here.topics.push_back(std::move(topic));
  };
  if (!request.topics) {
    for (const auto& [name, topic] : world.controller.topics()) {
      LogDirsResponse::Result::Topic out{name, {}};
      for (std::int32_t index = 0; index < topic.partitions; ++index) add(world, topic, PartitionIndex{index}, out);
      finish(std::move(out));
    }
    return world.replies.send(context, response);
  }
  std::size_t count = 0;
  for (const auto& wanted : *request.topics) {
    count += wanted.partitions.size();
    if (count > response_partitions_max) {
      response = {};
      response.error_code = wire::ErrorCode::invalid_request;
      return world.replies.send(context, response);
    }
    const Topic* const topic = world.controller.find(wanted.topic);
    if (topic == nullptr) continue;
    LogDirsResponse::Result::Topic out{wanted.topic, {}};
    for (const PartitionIndex index : wanted.partitions) add(world, *topic, index, out);
    finish(std::move(out));
  }
  world.replies.send(context, response);
}

}  // namespace edgelog::broker
