#pragma once
// The shard's own counts, read by /metrics on another thread.
#include <array>
#include <cstdint>

#include "common/base/metrics.h"

namespace edgelog::broker {

struct BrokerMetrics {
  static constexpr std::size_t api_keys = 96;  // above the largest key that is offered
  std::array<Counter, api_keys> requests;
  Counter malformed, unsupported;
  Counter produced_batches, produced_records, produced_bytes, produce_errors, fetched_bytes, fetch_errors;
  Counter logins, failed_logins, denials;
  Counter throttled_produces, throttled_fetches;
  Counter connections_limited, user_connections_limited, groups_limited;
  Counter group_steps, offset_commits;
  Gauge topics, groups, members, parked_fetches, waiting_produces;
  Counter transactions_committed, transactions_aborted, transactions_timed_out;
  Gauge transactional_ids, open_transactions;
  Gauge oldest_transaction_start_ms;  // 0: none is open
  Gauge stable_offset_blocked_seconds;
};

}  // namespace edgelog::broker
