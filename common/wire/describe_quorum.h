#pragma once
// DescribeQuorum: leader and replicas of the metadata log (KIP-595, KIP-836).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api describe_quorum_api{.key = 55, .name = "DescribeQuorum", .first = 0, .last = 1, .flexible = 0};

struct DescribeQuorumRequest {
  static constexpr const Api& api = describe_quorum_api;
  struct Topic {
    struct Partition {
      PartitionIndex partition_index;
      static void describe(auto& v, auto& m) {
        v.field(m.partition_index);
        v.tags();
      }
    };
    std::string name;
    std::vector<Partition> partitions;
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.field(m.partitions);
      v.tags();
    }
  };
  std::vector<Topic> topics;
  static void describe(auto& v, auto& m) {
    v.field(m.topics);
    v.tags();
  }
};

struct DescribeQuorumResponse {
  static constexpr const Api& api = describe_quorum_api;
  struct Topic {
    struct Partition {
      struct Replica {
        NodeId replica_id;
        Offset log_end_offset;
        std::int64_t last_fetch_timestamp = -1;
        std::int64_t last_caught_up_timestamp = -1;
        static void describe(auto& v, auto& m) {
          v.field(m.replica_id);
          v.field(m.log_end_offset);
          v.field(m.last_fetch_timestamp, since(1));
          v.field(m.last_caught_up_timestamp, since(1));
          v.tags();
        }
      };
      PartitionIndex partition_index;
      ErrorCode error_code = ErrorCode::none;
      NodeId leader_id;
      LeaderEpoch leader_epoch;
      Offset high_watermark;
      std::vector<Replica> voters;
      std::vector<Replica> observers;
      static void describe(auto& v, auto& m) {
        v.field(m.partition_index);
        v.field(m.error_code);
        v.field(m.leader_id);
        v.field(m.leader_epoch);
        v.field(m.high_watermark);
        v.field(m.voters);
        v.field(m.observers);
        v.tags();
      }
    };
    std::string name;
    std::vector<Partition> partitions;
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.field(m.partitions);
      v.tags();
    }
  };
  ErrorCode error_code = ErrorCode::none;
  std::vector<Topic> topics;
  static void describe(auto& v, auto& m) {
    v.field(m.error_code);
    v.field(m.topics);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, DescribeQuorumRequest&);
extern template void encode(const DescribeQuorumRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, DescribeQuorumResponse&);
extern template void encode(const DescribeQuorumResponse&, Version, Buffer&);

}  // namespace edgelog::wire
