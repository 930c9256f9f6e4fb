#include "cloud-broker/server/transactions/transaction_verifier.h"

#include <algorithm>
#include <utility>

namespace edgelog::broker {

using wire::ErrorCode;

namespace {

constexpr Duration verification_timeout = seconds(5);
constexpr std::size_t verified_writes_max = 20'000;  // of one request: more than a cluster has partitions

}  // namespace

std::optional<TransactionVerifier::Verdicts> TransactionVerifier::verify(const Context& context, const std::string& id,
                                                                         const std::vector<Write>& writes) {
  // Each question holds a copy of the id.
  const bool excessive = writes.size() > verified_writes_max || writes.size() * id.size() > (4U << 20);
  Verdicts verdicts;
  bool complete = true;
  for (const Write& write : writes) {
    const auto known = excessive ? ErrorCode::invalid_request : verdict(context.connection, id, write);
    if (known) verdicts[write] = *known;
    complete = complete && known;
  }
  if (complete) return verdicts;
  if (make_room(context.connection, context.frame.size())) {
    Held& held = held_.at(context.connection);
    held.frames.push_front({context.ticket, Buffer(context.frame.begin(), context.frame.end())});
    held.until = std::min(held.until, context.at.now + verification_timeout);
  }
  return std::nullopt;
}

// Nothing: the coordinator is being asked.
std::optional<ErrorCode> TransactionVerifier::verdict(ConnectionId connection, const std::string& id,
                                                      const Write& write) {
  const Partition& partition = *world_.store.find(write.partition);
  const Transactions& transactions = partition.producers().transactions();
  const OpenTransaction* const open = transactions.open(write.producer.id);
  if (open != nullptr && open->epoch == write.producer.epoch) return ErrorCode::none;
  TransactionCall call{TransactionCall::Kind::verify, write.partition, write.producer, id};
  if (const auto here = ask_here_(call)) return here;

  const Guard guard{partition.leader_epoch(), transactions.last_marker(write.producer.id).offset};
  Held& held = held_[connection];
  const auto [place, added] = held.questions.try_emplace(write);
  Question& question = place->second;
  if (!added && question.guard == guard) return question.verdict;
  ++held.unanswered;
  const auto answered = [this, connection, &held, &question](TransactionOutcome outcome) {
    question.verdict = outcome.error;
    if (--held.unanswered == 0) answered_.insert(connection);
  };
  question = {guard, calls_.start(std::move(call), answered), std::nullopt};
  return std::nullopt;
}

bool TransactionVerifier::holds_back(ConnectionId connection, Ticket ticket, Bytes frame) {
  if (std::exchange(resuming_, false) || !held_.contains(connection)) return false;
  if (make_room(connection, frame.size()))
    held_.at(connection).frames.push_back({ticket, Buffer(frame.begin(), frame.end())});
  return true;
}

bool TransactionVerifier::make_room(ConnectionId connection, std::size_t bytes) {
  if (bytes_ > 0 && bytes_ + bytes > world_.replies.room()) {
    give_up(connection);
    return false;
  }
  bytes_ += bytes;
  return true;
}

void TransactionVerifier::advance(Instant now) {
  for (const ConnectionId connection : std::exchange(answered_, {})) resume(connection);
  std::vector<ConnectionId> late;
  for (const auto& [connection, held] : held_)
    if (held.until <= now) late.push_back(connection);
  for (const ConnectionId connection : late) give_up(connection);
}

void TransactionVerifier::resume(ConnectionId connection) {
  for (auto held = held_.find(connection); held != held_.end();) {
    if (held->second.frames.empty()) return void(held_.erase(held));
    Frame frame = std::move(held->second.frames.front());
    held->second.frames.pop_front();
    bytes_ -= frame.bytes.size();
    resuming_ = true;
    serve_(connection, frame.ticket, frame.bytes);
    held = held_.find(connection);  // the handler may have closed it
    if (held == held_.end() || held->second.unanswered > 0) return;
    held->second.questions.clear();
    held->second.until = never;
  }
}

// A retriable error would let the producer's next batch overtake this one: a new producer may begin at any sequence.
void TransactionVerifier::give_up(ConnectionId connection) {
  closed(connection);
  world_.forwarding.close(connection);
}

void TransactionVerifier::closed(ConnectionId connection) {
  const auto held = held_.extract(connection);
  if (held.empty()) return;
  for (const auto& [write, question] : held.mapped().questions) calls_.cancel(question.call);
  for (const Frame& frame : held.mapped().frames) bytes_ -= frame.bytes.size();
}

Instant TransactionVerifier::deadline() const {
  Instant first = never;
  for (const auto& [connection, held] : held_) first = std::min(first, held.until);
  return first;
}

}  // namespace edgelog::broker
