#pragma once
// What brokers ask each other about transactions: the body of the peer request Transactions. Outcomes travel in a later
// message of their own, so that one stalled partition does not block the connection.
#include <string>
#include <vector>

#include "cloud-broker/log/manifest.h"
#include "cloud-broker/transaction/records.h"
#include "common/wire/errors.h"

namespace edgelog::broker {

// Each kind is safe to repeat.
struct TransactionCall {
  enum class Kind : std::int8_t {
    verify = 0,       // to the coordinator: may `producer` write to `partition`?
    marker = 1,       // to the leader of `partition`
    producer_id = 2,  // to the controller
    // To one coordinator: will it still send a marker for `producer` to `partition`? INVALID_TXN_STATE if not.
    unfinished = 3,
    valid_offset = 4,  // to the leader of `partition`: highest_valid_offset()
  };
  Kind kind{};
  PartitionId partition = {};
  transaction::Producer producer = {};
  std::string transactional_id = {};
  bool commit = false;
  LeaderEpoch coordinator_epoch{-1};
  Offset decision{-1};
  std::uint64_t number = 0;

  // The later kinds keep their argument in `decision`, so that brokers of version 0.3 can still decode the mail.
  static TransactionCall is_unfinished(PartitionId partition, transaction::Producer producer, PartitionIndex asked) {
    return {.kind = Kind::unfinished, .partition = partition, .producer = producer, .decision = Offset{asked.value()}};
  }
  static TransactionCall valid_offset(PartitionId partition, WallMillis committed_at) {
    return {.kind = Kind::valid_offset, .partition = partition, .decision = Offset{committed_at.value()}};
  }
  PartitionIndex coordinator() const { return PartitionIndex{static_cast<std::int32_t>(decision.value())}; }
  WallMillis committed_at() const { return WallMillis{decision.value()}; }

  static void describe(auto& v, auto& m) {
    v.field(m.number);
    v.field(m.kind);
    v.field(m.partition);
    v.field(m.producer);
    v.field(m.transactional_id);
    v.field(m.commit);
    v.field(m.coordinator_epoch);
    v.field(m.decision);
  }
};

struct TransactionOutcome {
  static constexpr wire::ErrorCode retry = wire::ErrorCode::not_coordinator;  // every other code is final
  wire::ErrorCode error = wire::ErrorCode::none;
  ProducerId producer_id{no_producer};
  std::uint64_t number = 0;  // of the call

  static TransactionOutcome of(Offset offset) { return {wire::ErrorCode::none, ProducerId{offset.value()}}; }
  Offset offset() const { return Offset{producer_id.value()}; }

  static void describe(auto& v, auto& m) {
    v.field(m.number);
    v.field(m.error);
    v.field(m.producer_id);
  }
};

struct TransactionMail {
  std::vector<TransactionCall> calls;
  std::vector<TransactionOutcome> outcomes;
  static void describe(auto& v, auto& m) {
    v.field(m.calls);
    v.field(m.outcomes);
  }
};

}  // namespace edgelog::broker
