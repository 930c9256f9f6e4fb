#include "cloud-broker/server/consumer_service.h"

#include "common/base/log.h"
#include "common/wire/features.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {
// Java's consumer asks again at once: a thousand times a second without this.
constexpr Duration waiting_pause = seconds(1);
constexpr std::size_t paused_answers_max = 10'000;
constexpr Duration waiting_report_interval = seconds(60);
constexpr std::size_t waiting_reports_max = 100;  // in one interval
}  // namespace

// The controller's state is ahead of what is committed.
bool ConsumerService::enabled() {
  if (!world_.controller.features().contains(wire::consumer_groups_feature)) return false;
  const Partition& metadata = world_.metadata.partition();
  enabled_at_ = std::min(enabled_at_.value_or(metadata.end()), metadata.end());
  return cluster_ == nullptr || metadata.committed() >= *enabled_at_;
}

// An older broker will not go away by waiting, so the client is told in a way that its user sees.
std::optional<group::ConsumerResponse> ConsumerService::check_brokers() const {
  for (const NodeId node : world_.controller.brokers()) {
    const Status fit = gate_.check(node, wire::consumer_groups_feature);
    if (fit) continue;
    return group::ConsumerResponse{
        world_.cluster.member(node) ? ErrorCode::unsupported_version : ErrorCode::coordinator_load_in_progress,
        fmt::format("Consumers with group.protocol=consumer cannot join yet: {}.", fit.error().what)};
  }
  return std::nullopt;
}

bool ConsumerService::admits_joins(const Context& context, const Done& done) {
  const bool forwarded = Forwarding::is_forwarded(context.connection);
  std::optional<group::ConsumerResponse> refusal;
  if (!world_.controller.features().contains(wire::consumer_groups_feature)) {
    refusal = check_brokers();
    const bool controls = world_.cluster.leading(world_.metadata.partition().id()) == Leading::yes;
    if (!refusal && !controls && !forwarded) {
      world_.forwarding.pass_on(context);
      return false;
    }
    const Status allowed = !refusal && controls ? gate_.enable(wire::consumer_groups_feature, context.at.wall) : Ok{};
    if (!allowed) refusal = {ErrorCode::coordinator_load_in_progress, allowed.error().what};
  }
  if (!refusal) {
    if (enabled() && !forwarded) return true;
    done({ErrorCode::coordinator_load_in_progress, "The brokers are enabling the consumer protocol."});
    return false;
  }
  if (std::exchange(obstacle_, refusal->message) != refusal->message) LOG(warning, "{}", obstacle_);
  obstacle_until_ = context.at.now + waiting_report_interval;
  pause(context.at.now, [done, refusal] { done(*refusal); });
  return false;
}

void ConsumerService::heartbeat(At at, const group::ConsumerRequest& request, Done done) {
  const auto step = [&](group::Coordinator& coordinator, group::Effects& effects) {
    return coordinator.consumer_heartbeat(at, request, topics_, effects);
  };
  auto answer = [this, now = at.now,
                 member = Waiting{request.group, request.client_id + request.client_host, "consumer"},
                 done = std::move(done)](ErrorCode failed, const group::ConsumerResponse& response) {
    if (failed != ErrorCode::none) return done({failed});
    if (response.error != ErrorCode::coordinator_load_in_progress) return done(response);
    keep_waiting(now, member, [done, response] { done(response); });
  };
  world_.groups.write<group::ConsumerResponse>(at, request.group, step, std::move(answer));
}

void ConsumerService::keep_waiting(Instant now, const Waiting& member, std::function<void()> answer) {
  if (now >= log_again_at_) {
    logged_.clear();
    log_again_at_ = now + waiting_report_interval;
  }
  if (logged_.size() < waiting_reports_max && logged_.emplace(member.group, member.protocol).second)
    LOG(info, "group {:?}: {:?} waits with group.protocol={}; it joins when the other protocol's members have left",
        member.group.substr(0, 200), member.client.substr(0, 200), member.protocol);
  pause(now, std::move(answer));
}

void ConsumerService::pause(Instant now, std::function<void()> answer) {
  if (paused_.size() >= paused_answers_max) return answer();
  paused_.emplace_back(now + waiting_pause, std::move(answer));
}

void ConsumerService::tick(Instant now) {
  while (!paused_.empty() && paused_.front().first <= now) {
    const std::function<void()> answer = std::move(paused_.front().second);
    paused_.pop_front();
    answer();
  }
  if (obstacle_until_ > now) return;
  obstacle_.clear();
  obstacle_until_ = never;
}

}  // namespace edgelog::broker
