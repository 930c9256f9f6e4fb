#pragma once
// ListTransactions: the transactional ids that a broker coordinates (KIP-664, KIP-994).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api list_transactions_api{.key = 66, .name = "ListTransactions", .first = 0, .last = 1, .flexible = 0};

struct ListTransactionsRequest {
  static constexpr const Api& api = list_transactions_api;
  std::vector<std::string> state_filters;
  std::vector<ProducerId> producer_id_filters;
  std::int64_t duration_filter_ms = -1;
  static void describe(auto& v, auto& m) {
    v.field(m.state_filters);
    v.field(m.producer_id_filters);
    v.field(m.duration_filter_ms, since(1));
    v.tags();
  }
};

struct ListTransactionsResponse {
  static constexpr const Api& api = list_transactions_api;
  struct Transaction {
    std::string transactional_id;
    ProducerId producer_id;
    std::string state;
    static void describe(auto& v, auto& m) {
      v.field(m.transactional_id);
      v.field(m.producer_id);
      v.field(m.state);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  ErrorCode error_code = ErrorCode::none;
  std::vector<std::string> unknown_state_filters;
  std::vector<Transaction> transactions;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.error_code);
    v.field(m.unknown_state_filters);
    v.field(m.transactions);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, ListTransactionsRequest&);
extern template void encode(const ListTransactionsRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, ListTransactionsResponse&);
extern template void encode(const ListTransactionsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
