#pragma once
// ConsumerGroupDescribe: the members of groups of KIP-848, with what each has and what it is to have.
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api consumer_group_describe_api{
    .key = 69, .name = "ConsumerGroupDescribe", .first = 0, .last = 1, .flexible = 0};

struct ConsumerGroupDescribeRequest {
  static constexpr const Api& api = consumer_group_describe_api;
  std::vector<std::string> group_ids;
  bool include_authorized_operations = false;
  static void describe(auto& v, auto& m) {
    v.field(m.group_ids);
    v.field(m.include_authorized_operations);
    v.tags();
  }
};

struct ConsumerGroupDescribeResponse {
  static constexpr const Api& api = consumer_group_describe_api;
  struct Assignment {
    struct Topic {
      Uuid topic_id{};
      std::string topic_name;
      std::vector<PartitionIndex> partitions;
      static void describe(auto& v, auto& m) {
        v.field(m.topic_id);
        v.field(m.topic_name);
        v.field(m.partitions);
        v.tags();
      }
    };
    std::vector<Topic> topic_partitions;
    static void describe(auto& v, auto& m) {
      v.field(m.topic_partitions);
      v.tags();
    }
  };
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::optional<std::string> rack_id;
    std::int32_t member_epoch = 0;
    std::string client_id;
    std::string client_host;
    std::vector<std::string> subscribed_topic_names;
    std::optional<std::string> subscribed_topic_regex;
    Assignment assignment;
    Assignment target_assignment;
    std::int8_t member_type = -1;  // 0: classic, 1: consumer
    static void describe(auto& v, auto& m) {
      v.field(m.member_id);
      v.field(m.instance_id, always, nullable(always));
      v.field(m.rack_id, always, nullable(always));
      v.field(m.member_epoch);
      v.field(m.client_id);
      v.field(m.client_host);
      v.field(m.subscribed_topic_names);
      v.field(m.subscribed_topic_regex, always, nullable(always));
      v.field(m.assignment);
      v.field(m.target_assignment);
      v.field(m.member_type, since(1));
      v.tags();
    }
  };
  struct Group {
    ErrorCode error_code = ErrorCode::none;
    std::optional<std::string> error_message;
    std::string group_id;
    std::string group_state;
    std::int32_t group_epoch = 0;
    std::int32_t assignment_epoch = 0;
    std::string assignor_name;
    std::vector<Member> members;
    std::int32_t authorized_operations = not_asked;
    static void describe(auto& v, auto& m) {
      v.field(m.error_code);
      v.field(m.error_message, always, nullable(always));
      v.field(m.group_id);
      v.field(m.group_state);
      v.field(m.group_epoch);
      v.field(m.assignment_epoch);
      v.field(m.assignor_name);
      v.field(m.members);
      v.field(m.authorized_operations);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  std::vector<Group> groups;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.groups);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, ConsumerGroupDescribeRequest&);
extern template void encode(const ConsumerGroupDescribeRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, ConsumerGroupDescribeResponse&);
extern template void encode(const ConsumerGroupDescribeResponse&, Version, Buffer&);

}  // namespace edgelog::wire
