#include "cloud-broker/server/consumer_service.h"

#include "common/base/log.h"
#include "common/wire/features.h"
#include "common/wire/header.h"
#include "common/wire/join_group.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {
// Java's consumer asks again at once: a thousand times a second without this.
constexpr Duration waiting_pause = seconds(1);
constexpr Duration mixing_request_pause = milliseconds(500);
constexpr std::size_t paused_answers_max = 10'000;
constexpr Duration waiting_report_interval = seconds(60);
constexpr Duration waiting_note_time = seconds(15);  // Whoever still waits has asked again by then.
constexpr std::size_t waiting_reports_max = 100;     // in one interval
}  // namespace

// The controller's state is ahead of what is committed.
bool ConsumerService::enabled(std::string_view feature) {
  if (!world_.controller.features().contains(feature)) return false;
  const Partition& metadata = world_.metadata.partition();
  Offset& enabled_at = enabled_at_.try_emplace(feature, metadata.end()).first->second;
  enabled_at = std::min(enabled_at, metadata.end());
  return cluster_ == nullptr || metadata.committed() >= enabled_at;
}

Status ConsumerService::check_brokers(std::string_view feature) const {
  for (const NodeId node : world_.controller.brokers()) TRY(gate_.check(node, feature));
  return Ok{};
}

// An older broker will not go away by waiting, so the client is told in a way that its user sees.
std::optional<group::ConsumerResponse> ConsumerService::refuse_for_old_broker() const {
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
    refusal = refuse_for_old_broker();
    const bool controls = world_.cluster.leading(world_.metadata.partition().id()) == Leading::yes;
    if (!refusal && !controls && !forwarded) {
      world_.forwarding.pass_on(context);
      return false;
    }
    const Status allowed = !refusal && controls ? gate_.enable(wire::consumer_groups_feature, context.at.wall) : Ok{};
    if (!allowed) refusal = {ErrorCode::coordinator_load_in_progress, allowed.error().what};
  }
  if (!refusal) {
    if (enabled(wire::consumer_groups_feature) && !forwarded) return true;
    done({ErrorCode::coordinator_load_in_progress, "The brokers are enabling the consumer protocol."});
    return false;
  }
  if (std::exchange(obstacle_, refusal->message) != refusal->message) LOG(warning, "{}", obstacle_);
  obstacle_until_ = context.at.now + waiting_report_interval;
  pause(context.at.now, [done, refusal] { done(*refusal); });
  return false;
}

void ConsumerService::enable_mixing(WallMillis wall) {
  if (world_.cluster.leading(world_.metadata.partition().id()) != Leading::yes) return;
  if (const Status done = gate_.enable(wire::mixed_groups_feature, wall); !done)
    LOG(debug, "feature {}: {}", wire::mixed_groups_feature, done.error().what);  // The coordinator asks again.
}

// Brokers pass no JoinGroup on but this one, so the controller knows what it means.
void ConsumerService::ask_controller_to_mix(const Context& context, const std::string& group) {
  const NodeId controller = world_.cluster.leader(world_.metadata.partition().id()).node;
  if (controller == world_.settings.node) return enable_mixing(context.at.wall);
  if (cluster_ == nullptr || controller.value() < 0 || !cluster_->member(controller)) return;
  if (context.at.now < ask_again_at_) return;
  ask_again_at_ = context.at.now + mixing_request_pause;
  wire::JoinGroupRequest request;
  request.group_id = group;
  Buffer frame;
  wire::encode_request({wire::join_group_api.key, 0, 0, context.client_id}, request, frame);
  cluster_->forward(*context.caller, Bytes(frame).subspan(wire::frame_size_bytes), [](const std::optional<Buffer>&) {});
}

// The feature waits until the two protocols first meet, so that an upgrade can be rolled back until then.
bool ConsumerService::may_mix(const Context& context, const std::string& group, bool classic) {
  if (!world_.groups.coordinator(world_.groups.partition_of(group).index)->would_mix(group, classic)) return false;
  if (!world_.controller.features().contains(wire::mixed_groups_feature) && check_brokers(wire::mixed_groups_feature))
    ask_controller_to_mix(context, group);
  return enabled(wire::mixed_groups_feature);
}

void ConsumerService::heartbeat(const Context& context, const group::ConsumerRequest& request, Done done) {
  const At at = context.at;
  if (request.epoch == group::joining_epoch && may_mix(context, request.group, false)) {
    const auto convert = [&](group::Coordinator& coordinator, group::Effects& effects) {
      coordinator.convert_to_consumers(at, request.group, topics_, effects);
      return Ok{};
    };
    world_.groups.write<Ok>(at, request.group, convert, [](ErrorCode, Ok) {});  // Without it the member waits.
  }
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

void ConsumerService::join(const Context& context, group::JoinRequest request, GroupService::JoinDone done) {
  request.may_mix = request.protocol_type == group::consumer_protocol_type && may_mix(context, request.group, true);
  auto answer = [this, now = context.at.now,
                 member = Waiting{request.group, request.client_id + request.client_host, "classic"},
                 done = std::move(done)](const group::JoinResponse& response) {
    if (response.error != ErrorCode::coordinator_load_in_progress) return done(response);
    keep_waiting(now, member, [done, response] { done(response); });
  };
  world_.groups.join(context.at, request, topics_, std::move(answer));
}

void ConsumerService::sync(At at, const group::SyncRequest& request, GroupService::SyncDone done) {
  world_.groups.sync(at, request, topics_, std::move(done));
}

void ConsumerService::keep_waiting(Instant now, const Waiting& member, std::function<void()> answer) {
  pause(now, std::move(answer));
  const Status brokers = check_brokers(wire::mixed_groups_feature);
  const bool allowed = enabled(wire::mixed_groups_feature);
  if (brokers && !allowed) return;  // The feature is being enabled, and the next attempt succeeds.
  const std::string why =
      allowed ? "a classic member has an assignor of its own, or partitions of a deleted topic" : brokers.error().what;
  obstacle_ =
      fmt::format("group {:?}: {:?} waits with group.protocol={} until the other protocol's members have left: {}",
                  member.group.substr(0, 200), member.client.substr(0, 200), member.protocol, why);
  obstacle_until_ = now + waiting_note_time;
  if (now >= log_again_at_) {
    logged_.clear();
    log_again_at_ = now + waiting_report_interval;
  }
  if (logged_.size() < waiting_reports_max && logged_.emplace(member.group, member.protocol).second)
    LOG(warning, "{}", obstacle_);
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
