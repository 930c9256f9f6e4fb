#pragma once
// EndTxn: commits or aborts a transaction (KIP-98).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api end_txn_api{.key = 26, .name = "EndTxn", .first = 0, .last = 3, .flexible = 3};

struct EndTxnRequest {
  static constexpr const Api& api = end_txn_api;
  std::string transactional_id;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  bool committed = false;
  static void describe(auto& v, auto& m) {
    v.field(m.transactional_id);
    v.field(m.producer_id);
    v.field(m.producer_epoch);
    v.field(m.committed);
    v.tags();
  }
};

struct EndTxnResponse {
  static constexpr const Api& api = end_txn_api;
  Millis throttle_time_ms;
  ErrorCode error_code = ErrorCode::none;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.error_code);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, EndTxnRequest&);
extern template void encode(const EndTxnRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, EndTxnResponse&);
extern template void encode(const EndTxnResponse&, Version, Buffer&);

}  // namespace edgelog::wire
