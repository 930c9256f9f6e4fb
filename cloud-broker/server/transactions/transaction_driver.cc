#include "cloud-broker/server/transactions/transaction_driver.h"

#include <algorithm>
#include <utility>

#include "common/base/log.h"

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

// Waiting here is shorter than the client's backoff after an error.
constexpr Duration transaction_wait_max = seconds(1);
constexpr std::size_t transactions_waiting_max = 1'000;
constexpr std::size_t ordered_ids_max = 16;
constexpr int due_records_per_turn = 100;
constexpr Duration refused_record_pause = milliseconds(200);

}  // namespace

TransactionDriver::TransactionDriver(World& world, InternalLog& log, TransactionCalls& calls, Partition& partition)
    : world_(world), log_(log), calls_(calls), partition_(partition), coordinator_(world.settings.transactions) {}

Status TransactionDriver::replay(const ReplayedRecord& record, At at) {
  auto decoded = transaction::decode(record.key, record.value);
  if (!decoded) return Error{Code::unsupported, fmt::format("unknown record at offset {}", record.offset.value())};
  coordinator_.replay(std::move(*decoded), record.offset, at.now, at.wall);
  return Ok{};
}

void TransactionDriver::loaded() {
  for (const auto& [id, entry] : coordinator_.entries())
    if (entry.state.prepared()) prepared_.emplace(entry.offset, id);
}

void TransactionDriver::unload() {
  for (const std::uint64_t number : open_calls_) calls_.cancel(number);
  for (const Asked& asked : std::exchange(waiting_, {})) asked.done(ErrorCode::not_coordinator, {});
}

const transaction::State* TransactionDriver::state(const std::string& id) const {
  const auto* const entry = coordinator_.find(id);
  return entry != nullptr ? &entry->state : nullptr;
}

Offset TransactionDriver::commit_point(const std::string& id) const {
  const auto* const entry = coordinator_.find(id);
  return entry != nullptr ? entry->offset + 1 : partition_.end();
}

void TransactionDriver::when_committed(const std::string& id, std::function<void(ErrorCode)> done) {
  world_.waits.when(partition_, commit_point(id), [done = std::move(done)](CommitResult result) {
    done(result == CommitResult::committed ? ErrorCode::none : ErrorCode::not_coordinator);
  });
}

void TransactionDriver::request(const Context& context, const std::string& id, transaction::Request request,
                                Done done) {
  const Duration wait = waiting_.size() < transactions_waiting_max ? transaction_wait_max : Duration{0};
  Asked asked{id, std::move(request), context.connection, context.at.now + wait, std::move(done)};
  if (!try_answer(asked, context.at)) waiting_.push_back(std::move(asked));
}

bool TransactionDriver::try_answer(const Asked& asked, At at) {
  const ProducerId spare = spare_ids_.empty() ? no_producer : spare_ids_.back();
  transaction::Step step = transaction::decide(state(asked.id), asked.request, spare, at.wall);
  if (step.error == ErrorCode::none && overtaken(asked)) {
    world_.forwarding.close(asked.connection);
    return true;
  }
  if (step.next) {
    // The disk's reserve is for ending transactions, not for beginning them.
    const bool room = step.next->prepared() || (!world_.store.full() && !coordinator_.full());
    if (room && step.next->producer.id == spare) spare_ids_.pop_back();
    if (!room || !write({asked.id, std::move(step.next)}, at)) step.error = ErrorCode::coordinator_not_available;
  }
  if (step.error == transaction::needs_producer_id) order_producer_id();
  const bool blocked = step.error == transaction::needs_producer_id || step.error == ErrorCode::concurrent_transactions;
  if (blocked && at.now < asked.until) return false;

  transaction::Producer producer;
  if (step.error == ErrorCode::none) {
    producer = state(asked.id)->producer;
    coordinator_.used_on(asked.id, asked.connection.value());
  }
  when_committed(asked.id, [done = asked.done, error = step.error, producer](ErrorCode lost) {
    if (lost != ErrorCode::none) return done(lost, {});
    done(error, producer);
  });
  return true;
}

// T6. The client has moved to a newer connection, so this request may belong to an earlier transaction.
bool TransactionDriver::overtaken(const Asked& asked) const {
  if (std::holds_alternative<transaction::Init>(asked.request)) return false;
  return asked.connection.value() < coordinator_.entries().at(asked.id).connection;
}

void TransactionDriver::order_producer_id() {
  if (ordered_ids_ >= ordered_ids_max) return;
  ++ordered_ids_;
  call({.kind = TransactionCall::Kind::producer_id}, [this](TransactionOutcome outcome) {
    --ordered_ids_;
    spare_ids_.push_back(outcome.producer_id);
    unblocked_ = true;
  });
}

bool TransactionDriver::write(transaction::Record record, At at) {
  if (record.state) record.state->updated = at.wall;
  const LogRecord encoded{transaction::encode_key(record), transaction::encode_value(record)};
  const AppendResult result = log_.append(partition_, {&encoded, 1}, at.wall);
  if (result.error != 0) return false;
  if (record.state && record.state->prepared()) prepared_.emplace(result.base_offset, record.id);
  coordinator_.replay(std::move(record), result.base_offset, at.now, at.wall);
  return true;
}

void TransactionDriver::advance(At at) {
  while (!prepared_.empty() && prepared_.begin()->first < partition_.committed())  // T2
    send_markers(prepared_.extract(prepared_.begin()).mapped());
  if (write_again_ <= at.now && !write_due(at)) write_again_ = at.now + refused_record_pause;
  retry_waiting(at);
}

void TransactionDriver::retry_waiting(At at) {
  const bool unblocked = std::exchange(unblocked_, false);
  if (waiting_.empty() || (!unblocked && at.now < waiting_.front().until)) return;
  for (Asked& asked : std::exchange(waiting_, {}))
    if (!try_answer(asked, at)) waiting_.push_back(std::move(asked));
}

// False: the log refused a record.
bool TransactionDriver::write_due(At at) {
  for (; !marked_.empty(); marked_.pop_front()) {
    const transaction::State next = transaction::completed(coordinator_.entries().at(marked_.front()).state);
    if (!write({marked_.front(), next}, at)) return false;
    (next.commits() ? world_.metrics.transactions_committed : world_.metrics.transactions_aborted).add();
    unblocked_ = true;
  }
  for (int count = 0; count < due_records_per_turn; ++count) {
    const auto record = coordinator_.due(at.now);
    if (!record) break;
    if (!write(*record, at)) return false;
    if (!record->state) continue;
    LOG(info, "transaction {:?}: still open after its timeout of {} ms; aborting it", record->id.substr(0, 200),
        record->state->timeout_ms);
    world_.metrics.transactions_timed_out.add();
  }
  return true;
}

void TransactionDriver::send_markers(const std::string& id) {
  const auto& entry = coordinator_.entries().at(id);
  if (entry.state.partitions.empty()) return marked_.push_back(id);
  const auto left = markers_left_.emplace(id, entry.state.partitions.size()).first;
  TransactionCall marker{.kind = TransactionCall::Kind::marker,
                         .producer = entry.state.producer,
                         .commit = entry.state.commits(),
                         .coordinator_epoch = partition_.epoch_at(entry.offset),
                         .decision = entry.offset};
  for (const transaction::Participant& each : entry.state.partitions) {
    marker.partition = {each.topic, each.index};
    call(marker, [this, left](TransactionOutcome) {
      if (--left->second == 0) marked_.push_back(markers_left_.extract(left).key());  // T3
    });
  }
}

void TransactionDriver::call(TransactionCall call, TransactionCalls::Done done) {
  open_calls_.insert(calls_.start(std::move(call), [this, done = std::move(done)](TransactionOutcome outcome) {
    open_calls_.erase(outcome.number);
    done(outcome);
  }));
}

Instant TransactionDriver::deadline() const {
  const Instant writes = marked_.empty() ? std::max(write_again_, coordinator_.deadline()) : write_again_;
  return std::min(writes, waiting_.empty() ? never : waiting_.front().until);
}

}  // namespace edgelog::broker
