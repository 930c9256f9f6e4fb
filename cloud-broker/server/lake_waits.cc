#include "cloud-broker/server/lake_waits.h"

#include <fmt/ranges.h>

#include "cloud-broker/partition/partition_log.h"
#include "common/text/connect_marks.h"
#include "common/wire/header.h"
#include "common/wire/list_groups.h"
#include "common/wire/offset_fetch.h"
#include "common/wire/sink_wait.h"

namespace edgelog::broker {
namespace {

constexpr Duration lake_round_period = seconds(5), first_lake_round_period = milliseconds(200);
constexpr wire::Version lake_round_version = 3;  // of both requests
constexpr std::size_t waiting_lakes_shown_max = 10, waiting_topics_shown_max = 5;

static_assert(wire::database_sink_metadata == text::database_sink_metadata);

bool may_be_awaited(std::string_view group) { return wire::is_group_of_lake(group) || wire::is_group_of_sink(group); }

}  // namespace

LakeWaits::LakeWaits(World& world, Replication* cluster) : world_(world), cluster_(cluster) {
  if (world_.settings.has_third_of_disk_free) tell_partitions();
}

void LakeWaits::keep_lower(Positions& positions, const Positions::key_type& partition, Position position) {
  const auto found = positions.find(partition);
  if (position.offset >= Offset{0} && (found == positions.end() || position.offset < found->second.offset))
    positions[partition] = std::move(position);
}

void LakeWaits::note_position(const Positions::key_type& partition, Position position) {
  if (wire::is_group_of_lake(position.group) && position.offset >= Offset{0}) lake_topics_.insert(partition.first);
  keep_lower(round_, partition, std::move(position));
}

void LakeWaits::end_of_turn(Instant now) {
  if (!world_.settings.has_third_of_disk_free || now < next_round_at_ || unanswered_ > 0) return;
  const auto others = other_coordinators();
  round_.clear();
  lake_topics_.clear();
  is_round_whole_ = others.has_value();
  unanswered_ = 1;  // An answer may come within the call that asks.
  if (others) {
    read_own_groups();
    for (const NodeId node : *others) ask_for_groups(node);
  }
  finish_round();
  next_round_at_ = now + (known_ ? lake_round_period : first_lake_round_period);
}

// Nothing if some groups cannot be read now. A damaged partition never loads, and must not hold up retention.
std::optional<std::set<NodeId>> LakeWaits::other_coordinators() const {
  if (!world_.metadata.current() || (cluster_ != nullptr && !cluster_->has_all_metadata())) return std::nullopt;
  std::set<NodeId> nodes;
  const Topic* const offsets = world_.controller.find(offsets_topic);
  for (std::int32_t index = 0; offsets != nullptr && index < offsets->partitions; ++index) {
    const PartitionId id{offsets->id, PartitionIndex{index}};
    const Partition* const own = world_.store.find(id);
    if (world_.groups.coordinator(id.index) != nullptr) continue;
    if (cluster_ == nullptr && (own == nullptr || !own->damage().empty())) continue;
    const NodeId leader = world_.cluster.leader(id).node;
    if (cluster_ == nullptr || leader.value() < 0 || leader == world_.settings.node) return std::nullopt;
    nodes.insert(leader);
  }
  return nodes;
}

void LakeWaits::read_own_groups() {
  for (const group::Coordinator* const coordinator : world_.groups.coordinators())
    for (const group::Listed& one : coordinator->list()) {
      if (!may_be_awaited(one.group)) continue;
      for (const auto& [partition, committed] : *coordinator->committed(one.group))
        note_position(partition, {committed.offset, one.group});
    }
}

template <class Response, class Request, class Take>
void LakeWaits::ask(NodeId node, const Request& request, Take take) {
  Buffer frame;
  wire::encode_request({Request::api.key, lake_round_version, 0, "edgelog-broker"}, request, frame);
  const auto answered = [this, take = std::move(take)](const std::optional<Buffer>& answer) {
    Response response;
    Bytes body = answer ? Bytes(*answer) : Bytes();
    std::int32_t correlation_id = 0;
    if (wire::take_response_header(body, Response::api, lake_round_version, correlation_id) &&
        wire::decode(body, lake_round_version, response) && response.error_code == wire::ErrorCode::none)
      take(response);
    else
      is_round_whole_ = false;
    finish_round();
  };
  ++unanswered_;
  cluster_->forward_to(node, {"", "brokers", "User:admin", true}, Bytes(frame).subspan(sizeof(std::int32_t)), answered);
}

void LakeWaits::ask_for_groups(NodeId node) {
  ask<wire::ListGroupsResponse>(node, wire::ListGroupsRequest{}, [this, node](const wire::ListGroupsResponse& listed) {
    for (const auto& one : listed.groups)
      if (may_be_awaited(one.group_id)) ask_for_offsets(node, one.group_id);
  });
}

void LakeWaits::ask_for_offsets(NodeId node, const std::string& group) {
  wire::OffsetFetchRequest request;
  request.group_id = group;
  ask<wire::OffsetFetchResponse>(node, request, [this, group](const wire::OffsetFetchResponse& fetched) {
    for (const auto& topic : fetched.topics)
      for (const auto& one : topic.partitions)
        note_position({topic.name, one.partition_index}, {one.committed_offset, group});
  });
}

// A group that moves to another coordinator during a round may be in no answer. So in a cluster, two rounds count.
void LakeWaits::finish_round() {
  if (--unanswered_ > 0) return;
  std::erase_if(round_, [this](const auto& entry) { return !lake_topics_.contains(entry.first.first); });
  if (is_round_whole_ && cluster_ == nullptr) known_ = round_;
  if (is_round_whole_ && cluster_ != nullptr) {
    if (auto earlier = std::exchange(last_round_, round_)) known_ = std::move(earlier);
    if (known_)
      for (const auto& [partition, position] : round_) keep_lower(*known_, partition, position);
  }
  tell_partitions();
}

// Followers are told too, since they may lead at any moment.
void LakeWaits::tell_partitions() {
  const bool has_room = world_.settings.has_third_of_disk_free();
  for (Partition* const partition : world_.store.all()) {
    Offset unread = has_room && !known_ ? Offset{0} : PartitionLog::no_lake;
    const Topic* const topic = world_.controller.find(partition->id().topic);
    if (has_room && known_ && topic != nullptr)
      if (const auto found = known_->find({topic->name, partition->id().index}); found != known_->end())
        unread = found->second.offset;
    partition->log().wait_for_lake(unread);
  }
}

bool LakeWaits::keeps_expired(Partition& partition, WallMillis wall) const {
  const PartitionLog& log = partition.log();
  const TopicSettings& settings = partition.settings();
  if (world_.cluster.leading(partition.id()) != Leading::yes) return false;
  if (log.keeps_expired_for_lake()) return true;
  const Tiers& tiers = world_.controller.tiers();
  const auto tier = tiers.find({partition.id().topic, partition.id().index});
  if (tier == tiers.end() || tier->second.whole || settings.retention_ms < 0) return false;
  const Tier::Oldest& oldest = tier->second.oldest;
  return oldest.end > log.unread_by_lake() && oldest.append_ms >= 0 &&
         log.age_ms(oldest.append_ms, wall) > settings.retention_ms;
}

std::string LakeWaits::problem_text(WallMillis wall) const {
  if (!known_) return "";
  std::map<std::string, std::set<std::string>> topics_by_group;
  for (const auto& [place, position] : *known_) {
    Partition* const partition = world_.find(place.first, place.second);
    if (partition == nullptr || !keeps_expired(*partition, wall)) continue;
    if (topics_by_group.size() == waiting_lakes_shown_max && !topics_by_group.contains(position.group)) continue;
    std::set<std::string>& topics = topics_by_group[position.group];
    if (topics.size() < waiting_topics_shown_max) topics.insert(place.first);
  }
  std::string text;
  for (const auto& [group, topics] : topics_by_group)
    text += fmt::format("{}{:.255}, which has not stored the expired events of {}\n", wire::lake_wait_problem, group,
                        fmt::join(topics, ", "));
  return text;
}

}  // namespace edgelog::broker
