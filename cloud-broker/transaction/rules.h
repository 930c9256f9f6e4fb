#pragma once
// The state machine of one transactional id (KIP-98, KIP-360), as pure functions. README.md has the diagram.
// `state` is null for an unknown id.
#include <optional>
#include <variant>
#include <vector>

#include "cloud-broker/transaction/records.h"
#include "common/wire/errors.h"

namespace edgelog::broker::transaction {

struct Init {
  Producer producer;  // what the client had, if anything
  std::int32_t timeout_ms = 0;
};
struct Add {
  Producer producer;
  std::vector<Participant> partitions;
};
struct End {
  Producer producer;
  bool commit = false;
};
using Request = std::variant<Init, Add, End>;

// The caller writes `next`, and answers once the id's latest state is committed. It may instead decide again: after
// CONCURRENT_TRANSACTIONS once the transaction is complete, and after `needs_producer_id` once it has one.
struct Step {
  wire::ErrorCode error = wire::ErrorCode::none;
  std::optional<State> next = {};
};
inline constexpr wire::ErrorCode needs_producer_id = wire::ErrorCode::coordinator_load_in_progress;

// `spare`: an unused producer id, or no_producer.
Step decide(const State* state, const Request& request, ProducerId spare, WallMillis wall);
// Whether the producer may write to the partition now (KIP-890).
wire::ErrorCode verify(const State* state, Producer producer, const Participant& partition);
// Aborts an ongoing transaction and fences its producer.
State fenced(State state);
// All markers of a prepared transaction are committed.
State completed(State state);

}  // namespace edgelog::broker::transaction
