#pragma once
// TxnOffsetCommit: offsets of a group that take effect when the transaction commits (KIP-98, KIP-447).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api txn_offset_commit_api{.key = 28, .name = "TxnOffsetCommit", .first = 0, .last = 3, .flexible = 3};

struct TxnOffsetCommitRequest {
  static constexpr const Api& api = txn_offset_commit_api;
  struct Topic {
    struct Partition {
      PartitionIndex partition_index;
      Offset committed_offset;
      LeaderEpoch committed_leader_epoch{-1};
      std::optional<std::string> committed_metadata;
      static void describe(auto& v, auto& m) {
        v.field(m.partition_index);
        v.field(m.committed_offset);
        v.field(m.committed_leader_epoch, since(2));
        v.field(m.committed_metadata, always, nullable(always));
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
  std::string transactional_id;
  std::string group_id;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  std::int32_t generation_id = -1;
  std::string member_id;
  std::optional<std::string> group_instance_id;
  std::vector<Topic> topics;
  static void describe(auto& v, auto& m) {
    v.field(m.transactional_id);
    v.field(m.group_id);
    v.field(m.producer_id);
    v.field(m.producer_epoch);
    v.field(m.generation_id, since(3));
    v.field(m.member_id, since(3));
    v.field(m.group_instance_id, since(3), nullable(since(3)));
    v.field(m.topics);
    v.tags();
  }
};

struct TxnOffsetCommitResponse {
  static constexpr const Api& api = txn_offset_commit_api;
  struct Topic {
    struct Partition {
      PartitionIndex partition_index;
      ErrorCode error_code = ErrorCode::none;
      static void describe(auto& v, auto& m) {
        v.field(m.partition_index);
        v.field(m.error_code);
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
  Millis throttle_time_ms;
  std::vector<Topic> topics;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.topics);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, TxnOffsetCommitRequest&);
extern template void encode(const TxnOffsetCommitRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, TxnOffsetCommitResponse&);
extern template void encode(const TxnOffsetCommitResponse&, Version, Buffer&);

}  // namespace edgelog::wire
