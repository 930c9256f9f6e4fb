#pragma once
// WriteTxnMarkers: an operator's tool aborts a transaction in one partition (KIP-664).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api write_txn_markers_api{.key = 27, .name = "WriteTxnMarkers", .first = 1, .last = 1, .flexible = 1};

struct WriteTxnMarkersRequest {
  static constexpr const Api& api = write_txn_markers_api;
  struct Marker {
    struct Topic {
      std::string name;
      std::vector<PartitionIndex> partitions;
      static void describe(auto& v, auto& m) {
        v.field(m.name);
        v.field(m.partitions);
        v.tags();
      }
    };
    ProducerId producer_id;
    ProducerEpoch producer_epoch;
    bool committed = false;
    std::vector<Topic> topics;
    std::int32_t coordinator_epoch = 0;
    static void describe(auto& v, auto& m) {
      v.field(m.producer_id);
      v.field(m.producer_epoch);
      v.field(m.committed);
      v.field(m.topics);
      v.field(m.coordinator_epoch);
      v.tags();
    }
  };
  std::vector<Marker> markers;
  static void describe(auto& v, auto& m) {
    v.field(m.markers);
    v.tags();
  }
};

struct WriteTxnMarkersResponse {
  static constexpr const Api& api = write_txn_markers_api;
  struct Marker {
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
    ProducerId producer_id;
    std::vector<Topic> topics;
    static void describe(auto& v, auto& m) {
      v.field(m.producer_id);
      v.field(m.topics);
      v.tags();
    }
  };
  std::vector<Marker> markers;
  static void describe(auto& v, auto& m) {
    v.field(m.markers);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, WriteTxnMarkersRequest&);
extern template void encode(const WriteTxnMarkersRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, WriteTxnMarkersResponse&);
extern template void encode(const WriteTxnMarkersResponse&, Version, Buffer&);

}  // namespace edgelog::wire
