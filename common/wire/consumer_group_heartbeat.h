#pragma once
// ConsumerGroupHeartbeat (KIP-848): the one request with which a consumer joins, gets its partitions, and leaves. A
// field that is null, or -1, is unchanged since the last heartbeat.
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api consumer_group_heartbeat_api{
    .key = 68, .name = "ConsumerGroupHeartbeat", .first = 0, .last = 1, .flexible = 0};

struct PartitionsOfTopic {
  Uuid topic_id{};
  std::vector<PartitionIndex> partitions;
  static void describe(auto& v, auto& m) {
    v.field(m.topic_id);
    v.field(m.partitions);
    v.tags();
  }
};

struct ConsumerGroupHeartbeatRequest {
  static constexpr const Api& api = consumer_group_heartbeat_api;
  std::string group_id;
  std::string member_id;
  std::int32_t member_epoch = 0;
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  Millis rebalance_timeout_ms{-1};
  std::optional<std::vector<std::string>> subscribed_topic_names;
  std::optional<std::string> subscribed_topic_regex;
  std::optional<std::string> server_assignor;
  std::optional<std::vector<PartitionsOfTopic>> topic_partitions;  // that the member owns
  static void describe(auto& v, auto& m) {
    v.field(m.group_id);
    v.field(m.member_id);
    v.field(m.member_epoch);
    v.field(m.instance_id, always, nullable(always));
    v.field(m.rack_id, always, nullable(always));
    v.field(m.rebalance_timeout_ms);
    v.field(m.subscribed_topic_names, always, nullable(always));
    v.field(m.subscribed_topic_regex, since(1), nullable(since(1)));
    v.field(m.server_assignor, always, nullable(always));
    v.field(m.topic_partitions, always, nullable(always));
    v.tags();
  }
};

struct ConsumerGroupHeartbeatResponse {
  static constexpr const Api& api = consumer_group_heartbeat_api;
  struct Assignment {
    std::vector<PartitionsOfTopic> topic_partitions;
    static void describe(auto& v, auto& m) {
      v.field(m.topic_partitions);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  ErrorCode error_code = ErrorCode::none;
  std::optional<std::string> error_message;
  std::optional<std::string> member_id;
  std::int32_t member_epoch = 0;
  Millis heartbeat_interval_ms;
  std::optional<Assignment> assignment;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.error_code);
    v.field(m.error_message, always, nullable(always));
    v.field(m.member_id, always, nullable(always));
    v.field(m.member_epoch);
    v.field(m.heartbeat_interval_ms);
    v.field(m.assignment, always, nullable(always));
    v.tags();
  }
};

extern template bool decode(Bytes, Version, ConsumerGroupHeartbeatRequest&);
extern template void encode(const ConsumerGroupHeartbeatRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, ConsumerGroupHeartbeatResponse&);
extern template void encode(const ConsumerGroupHeartbeatResponse&, Version, Buffer&);

}  // namespace edgelog::wire
