#pragma once
// Before a request opens a transaction in a partition, asks the coordinator whether that transaction is ongoing
// (KIP-890). Otherwise a late request could open one that no marker ever ends. While it waits, it holds the request and
// the later ones of its connection, and then has them served in order. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/server/transactions/transaction_calls.h"
#include "cloud-broker/server/world.h"

namespace edgelog::broker {

class TransactionVerifier {
 public:
  struct Write {
    PartitionId partition;  // which this broker leads
    transaction::Producer producer;
    auto operator<=>(const Write&) const = default;
  };
  using Verdicts = std::map<Write, wire::ErrorCode>;
  // The verdict, if this broker can give it at once.
  using AskHere = std::function<std::optional<wire::ErrorCode>(const TransactionCall&)>;
  using Serve = std::function<void(ConnectionId, Ticket, MutableBytes frame)>;

  TransactionVerifier(World& world, TransactionCalls& calls, AskHere ask_here, Serve serve)
      : world_(world), calls_(calls), ask_here_(std::move(ask_here)), serve_(std::move(serve)) {}

  // A verdict for each write, valid while the handler runs. Nothing: the handler must return without any effect, and
  // gets the request again.
  std::optional<Verdicts> verify(const Context& context, const std::string& id, const std::vector<Write>& writes);
  // True: the request was queued behind one that waits.
  bool holds_back(ConnectionId connection, Ticket ticket, Bytes frame);
  void closed(ConnectionId connection);

  void advance(Instant now);
  Instant deadline() const;

 private:
  // T5: a verdict is void once either has changed.
  struct Guard {
    LeaderEpoch leader_epoch;
    Offset last_marker;
    bool operator==(const Guard&) const = default;
  };
  struct Question {
    Guard guard;
    std::uint64_t call = 0;
    std::optional<wire::ErrorCode> verdict;
  };
  struct Frame {
    Ticket ticket;
    Buffer bytes;
  };
  struct Held {
    std::deque<Frame> frames;
    std::map<Write, Question> questions;  // for the first frame
    std::size_t unanswered = 0;
    Instant until = never;
  };

  std::optional<wire::ErrorCode> verdict(ConnectionId connection, const std::string& id, const Write& write);
  void resume(ConnectionId connection);
  bool make_room(ConnectionId connection, std::size_t bytes);
  void give_up(ConnectionId connection);

  World& world_;
  TransactionCalls& calls_;
  const AskHere ask_here_;
  const Serve serve_;
  std::map<ConnectionId, Held> held_;
  std::set<ConnectionId> answered_;
  std::size_t bytes_ = 0;
  bool resuming_ = false;
};

}  // namespace edgelog::broker
