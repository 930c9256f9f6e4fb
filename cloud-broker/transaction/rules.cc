#include "cloud-broker/transaction/rules.h"

#include <algorithm>

#include "common/base/assert.h"

namespace edgelog::broker::transaction {
namespace {

using wire::ErrorCode;

// T4: the epoch above it is kept for fencing.
constexpr ProducerEpoch client_epoch_max{INT16_MAX - 1};

Producer with_next_epoch(Producer producer) {
  ASSERT(producer.epoch <= client_epoch_max);  // T4
  return {producer.id, ProducerEpoch{static_cast<std::int16_t>(producer.epoch.value() + 1)}};
}

ErrorCode check_producer(const State* state, Producer producer) {
  if (state == nullptr || state->producer.id != producer.id) return ErrorCode::invalid_producer_id_mapping;
  const bool current = state->producer.epoch == producer.epoch && producer.epoch <= client_epoch_max;
  return current ? ErrorCode::none : ErrorCode::producer_fenced;
}

Step begin_epoch(const State* state, const Init& request, ProducerId spare) {
  const bool keeps_id = state != nullptr && state->producer.epoch < client_epoch_max;
  if (!keeps_id && spare == no_producer) return {needs_producer_id};
  State next;
  next.producer = keeps_id ? with_next_epoch(state->producer) : Producer{spare, ProducerEpoch{0}};
  next.previous = request.producer;
  next.timeout_ms = request.timeout_ms;
  return {ErrorCode::none, std::move(next)};
}

Step decide_init(const State* state, const Init& request, ProducerId spare) {
  if (state == nullptr) return begin_epoch(state, request, spare);
  const bool resumes = request.producer.id != no_producer;
  const bool repeated = resumes && request.producer == state->previous;
  if (resumes && !repeated && request.producer != state->producer) return {ErrorCode::producer_fenced};
  if (state->prepared()) return {ErrorCode::concurrent_transactions};
  if (repeated && state->producer.epoch <= client_epoch_max) return {};
  if (state->phase != Phase::ongoing) return begin_epoch(state, request, spare);
  State next = fenced(*state);
  next.previous = request.producer;
  return {ErrorCode::concurrent_transactions, std::move(next)};
}

Step decide_add(const State* state, const Add& request, WallMillis wall) {
  if (const ErrorCode error = check_producer(state, request.producer); error != ErrorCode::none) return {error};
  if (state->prepared()) return {ErrorCode::concurrent_transactions};
  State next = *state;
  if (next.phase != Phase::ongoing) next.started = wall;
  next.phase = Phase::ongoing;
  std::vector<Participant>& all = next.partitions;
  all.insert(all.end(), request.partitions.begin(), request.partitions.end());
  std::sort(all.begin(), all.end());
  all.erase(std::unique(all.begin(), all.end()), all.end());
  if (next == *state) return {};
  return {ErrorCode::none, std::move(next)};
}

Step decide_end(const State* state, const End& request) {
  if (const ErrorCode error = check_producer(state, request.producer); error != ErrorCode::none) return {error};
  if (state->phase != Phase::ongoing) {
    const bool repeated = state->phase != Phase::empty && state->commits() == request.commit;
    return {repeated ? ErrorCode::none : ErrorCode::invalid_txn_state};
  }
  State next = *state;
  next.phase = request.commit ? Phase::prepare_commit : Phase::prepare_abort;
  return {ErrorCode::none, std::move(next)};
}

}  // namespace

Step decide(const State* state, const Request& request, ProducerId spare, WallMillis wall) {
  if (const auto* init = std::get_if<Init>(&request)) return decide_init(state, *init, spare);
  if (const auto* add = std::get_if<Add>(&request)) return decide_add(state, *add, wall);
  return decide_end(state, std::get<End>(request));
}

ErrorCode verify(const State* state, Producer producer, const Participant& partition) {
  const ErrorCode error = check_producer(state, producer);
  if (error == ErrorCode::producer_fenced) return ErrorCode::invalid_producer_epoch;
  if (error != ErrorCode::none) return error;
  const bool added = state->phase == Phase::ongoing && std::ranges::binary_search(state->partitions, partition);
  return added ? ErrorCode::none : ErrorCode::invalid_txn_state;
}

State fenced(State state) {
  ASSERT(state.phase == Phase::ongoing);
  state.phase = Phase::prepare_abort;
  state.previous = state.producer;
  state.producer = with_next_epoch(state.producer);
  return state;
}

State completed(State state) {
  ASSERT(state.prepared());  // T3
  state.phase = state.commits() ? Phase::complete_commit : Phase::complete_abort;
  state.partitions.clear();
  return state;
}

}  // namespace edgelog::broker::transaction
