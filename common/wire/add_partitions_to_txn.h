#pragma once
// AddPartitionsToTxn: a producer names partitions before it writes to them in a transaction (KIP-98).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api add_partitions_to_txn_api{
    .key = 24, .name = "AddPartitionsToTxn", .first = 0, .last = 3, .flexible = 3};

struct AddPartitionsToTxnRequest {
  static constexpr const Api& api = add_partitions_to_txn_api;
  struct Topic {
    std::string name;
    std::vector<PartitionIndex> partitions;
    static void describe(auto& v, auto& m) {
      v.field(m.name);
      v.field(m.partitions);
      v.tags();
    }
  };
  std::string transactional_id;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  std::vector<Topic> topics;
  static void describe(auto& v, auto& m) {
    v.field(m.transactional_id);
    v.field(m.producer_id);
    v.field(m.producer_epoch);
    v.field(m.topics);
    v.tags();
  }
};

struct AddPartitionsToTxnResponse {
  static constexpr const Api& api = add_partitions_to_txn_api;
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

extern template bool decode(Bytes, Version, AddPartitionsToTxnRequest&);
extern template void encode(const AddPartitionsToTxnRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, AddPartitionsToTxnResponse&);
extern template void encode(const AddPartitionsToTxnResponse&, Version, Buffer&);

}  // namespace edgelog::wire
