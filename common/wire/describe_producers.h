#pragma once
// DescribeProducers: the producers that a partition remembers, with their open transactions (KIP-664).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api describe_producers_api{
    .key = 61, .name = "DescribeProducers", .first = 0, .last = 0, .flexible = 0};

struct DescribeProducersRequest {
  static constexpr const Api& api = describe_producers_api;
  struct Topic {
    std::string name;
    std::vector<PartitionIndex> partitions;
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

struct DescribeProducersResponse {
  static constexpr const Api& api = describe_producers_api;
  struct Topic {
    struct Partition {
      struct Producer {
        ProducerId producer_id;
        std::int32_t producer_epoch = 0;
        Sequence last_sequence{-1};
        std::int64_t last_timestamp = -1;
        std::int32_t coordinator_epoch = 0;
        Offset transaction_start_offset{-1};
        static void describe(auto& v, auto& m) {
          v.field(m.producer_id);
          v.field(m.producer_epoch);
          v.field(m.last_sequence);
          v.field(m.last_timestamp);
          v.field(m.coordinator_epoch);
          v.field(m.transaction_start_offset);
          v.tags();
        }
      };
      PartitionIndex partition_index;
      ErrorCode error_code = ErrorCode::none;
      std::optional<std::string> error_message;
      std::vector<Producer> active_producers;
      static void describe(auto& v, auto& m) {
        v.field(m.partition_index);
        v.field(m.error_code);
        v.field(m.error_message, always, nullable(always));
        v.field(m.active_producers);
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

extern template bool decode(Bytes, Version, DescribeProducersRequest&);
extern template void encode(const DescribeProducersRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, DescribeProducersResponse&);
extern template void encode(const DescribeProducersResponse&, Version, Buffer&);

}  // namespace edgelog::wire
