#include "cloud-broker/server/deletions.h"

#include <algorithm>
#include <utility>

namespace edgelog::broker {

using wire::ErrorCode;

namespace {
constexpr std::size_t held_max = 1'000;  // further requests time out at once
}  // namespace

void Deletions::hold(Request request) {
  if (!answer(request, held_.size() >= held_max)) held_.push_back(std::move(request));
}

std::optional<ErrorCode> Deletions::outcome(const Awaited& awaited, bool late) const {
  if (cluster_ == nullptr) return ErrorCode::none;
  if (cluster_->leading(awaited.partition) == Leading::no) return ErrorCode::not_leader_or_follower;
  if (cluster_->start_committed(awaited.partition, awaited.start)) return ErrorCode::none;
  return late ? std::optional(ErrorCode::request_timed_out) : std::nullopt;
}

// False: some partition still waits.
bool Deletions::answer(Request& request, bool late) {
  std::erase_if(request.awaited, [&](const Awaited& each) {
    const auto error = outcome(each, late);
    if (!error) return false;
    auto& partition = request.response.topics[each.topic].partitions[each.index];
    partition.error_code = *error;
    if (*error != ErrorCode::none) partition.low_watermark = Offset{-1};
    return true;
  });
  if (!request.awaited.empty()) return false;
  replies_.send(request.context, request.response);
  return true;
}

void Deletions::end_of_turn(Instant now) {
  held_.remove_if([&](Request& request) { return answer(request, request.deadline <= now); });
}

Instant Deletions::deadline() const {
  Instant at = never;
  for (const Request& request : held_) at = std::min(at, request.deadline);
  return at;
}

}  // namespace edgelog::broker
