#include "gateway/bridge/stuck_partitions.h"

#include <fmt/format.h>

#include <algorithm>

#include "gateway/core/errors.h"

namespace edgelog::gateway {
using wire::ErrorCode;

namespace {

constexpr Duration stuck_after = seconds(8);      // longer than a leader election
constexpr Duration failure_memory = seconds(75);  // agents resend at least once a minute
constexpr Duration retries_over = seconds(3);     // the gateway retries at least once a second

bool is_unreachable(ErrorCode error) {
  return error == ErrorCode::network_exception || error == ErrorCode::leader_not_available ||
         error == ErrorCode::not_leader_or_follower;
}

const char* remedy_for(ErrorCode error) {
  if (is_denied(error)) return "let the gateway's user write the topic: `edgelog user add USER --role gateway`";
  if (error == ErrorCode::kafka_storage_error) return "check the disk of its leader";
  return "check that its brokers run, reach each other and can be reached from here";
}

}  // namespace

void StuckPartitions::produced(const client::TopicPartitionName& partition, ErrorCode error, Instant arrived,
                               Instant now) {
  // Any other refusal is about the batch, and its agent resolves it.
  if (!is_retriable(wire::code(error)) && !is_denied(error)) {
    failing_.erase(partition);
    return;
  }
  Failure& failure = failing_.try_emplace(partition, Failure{arrived, now, error}).first->second;
  failure.latest = now;
  failure.error = error;
}

void StuckPartitions::reachable(const client::TopicPartitionName& partition, Instant now) {
  const auto found = failing_.find(partition);
  if (found != failing_.end() && is_unreachable(found->second.error) && now - found->second.latest > retries_over)
    failing_.erase(found);
}

std::string StuckPartitions::problem(Instant now) {
  std::erase_if(failing_, [now](const auto& each) { return now - each.second.latest > failure_memory; });
  const auto stuck = [](const auto& each) { return each.second.latest - each.second.since >= stuck_after; };
  const auto first = std::find_if(failing_.begin(), failing_.end(), stuck);
  if (first == failing_.end()) return {};
  const auto others = std::count_if(std::next(first), failing_.end(), stuck);
  return fmt::format("cannot write to partition {}-{}{}: {}; {}", first->first.topic, first->first.partition.value(),
                     others > 0 ? fmt::format(" and {} more", others) : "", wire::error_name(first->second.error),
                     remedy_for(first->second.error));
}

}  // namespace edgelog::gateway
