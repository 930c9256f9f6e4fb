#pragma once
// AddOffsetsToTxn: a producer names a group before it commits that group's offsets in a transaction (KIP-98).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api add_offsets_to_txn_api{.key = 25, .name = "AddOffsetsToTxn", .first = 0, .last = 3, .flexible = 3};

struct AddOffsetsToTxnRequest {
  static constexpr const Api& api = add_offsets_to_txn_api;
  std::string transactional_id;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  std::string group_id;
  static void describe(auto& v, auto& m) {
    v.field(m.transactional_id);
    v.field(m.producer_id);
    v.field(m.producer_epoch);
    v.field(m.group_id);
    v.tags();
  }
};

struct AddOffsetsToTxnResponse {
  static constexpr const Api& api = add_offsets_to_txn_api;
  Millis throttle_time_ms;
  ErrorCode error_code = ErrorCode::none;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.error_code);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, AddOffsetsToTxnRequest&);
extern template void encode(const AddOffsetsToTxnRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, AddOffsetsToTxnResponse&);
extern template void encode(const AddOffsetsToTxnResponse&, Version, Buffer&);

}  // namespace edgelog::wire
