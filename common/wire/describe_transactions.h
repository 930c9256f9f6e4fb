#pragma once
// DescribeTransactions: the coordinator's state of transactional ids (KIP-664).
#include "common/wire/message.h"

namespace edgelog::wire {

inline constexpr Api describe_transactions_api{
    .key = 65, .name = "DescribeTransactions", .first = 0, .last = 0, .flexible = 0};

struct DescribeTransactionsRequest {
  static constexpr const Api& api = describe_transactions_api;
  std::vector<std::string> transactional_ids;
  static void describe(auto& v, auto& m) {
    v.field(m.transactional_ids);
    v.tags();
  }
};

struct DescribeTransactionsResponse {
  static constexpr const Api& api = describe_transactions_api;
  struct Transaction {
    struct Topic {
      std::string name;
      std::vector<PartitionIndex> partitions;
      static void describe(auto& v, auto& m) {
        v.field(m.name);
        v.field(m.partitions);
        v.tags();
      }
    };
    ErrorCode error_code = ErrorCode::none;
    std::string transactional_id;
    std::string state;
    Millis timeout_ms;
    std::int64_t start_time_ms = 0;
    ProducerId producer_id;
    ProducerEpoch producer_epoch;
    std::vector<Topic> topics;
    static void describe(auto& v, auto& m) {
      v.field(m.error_code);
      v.field(m.transactional_id);
      v.field(m.state);
      v.field(m.timeout_ms);
      v.field(m.start_time_ms);
      v.field(m.producer_id);
      v.field(m.producer_epoch);
      v.field(m.topics);
      v.tags();
    }
  };
  Millis throttle_time_ms;
  std::vector<Transaction> transactions;
  static void describe(auto& v, auto& m) {
    v.field(m.throttle_time_ms);
    v.field(m.transactions);
    v.tags();
  }
};

extern template bool decode(Bytes, Version, DescribeTransactionsRequest&);
extern template void encode(const DescribeTransactionsRequest&, Version, Buffer&);
extern template bool decode(Bytes, Version, DescribeTransactionsResponse&);
extern template void encode(const DescribeTransactionsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
