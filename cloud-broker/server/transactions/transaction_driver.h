#pragma once
// Drives the coordinator of one partition of `__transaction_state` for one leader epoch: appends its decisions, answers
// once they are committed, and sends markers. cloud-broker/transaction/README.md has the invariants. Shard thread only.
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/server/internal_log.h"
#include "cloud-broker/server/transactions/transaction_calls.h"
#include "cloud-broker/server/world.h"
#include "cloud-broker/transaction/coordinator.h"

namespace edgelog::broker {

class TransactionDriver {
 public:
  using Done = std::function<void(wire::ErrorCode, transaction::Producer)>;

  TransactionDriver(World& world, InternalLog& log, TransactionCalls& calls, Partition& partition);

  Status replay(const ReplayedRecord& record, At at);
  void loaded();
  // Before it is destroyed. The partition may be gone already.
  void unload();

  void request(const Context& context, const std::string& id, transaction::Request request, Done done);
  const transaction::Coordinator& coordinator() const { return coordinator_; }
  const transaction::State* state(const std::string& id) const;
  // T1: whether state(id) may be shown; and a callback for when it may. NOT_COORDINATOR: it may never be committed.
  bool committed(const std::string& id) const { return partition_.committed() >= commit_point(id); }
  void when_committed(const std::string& id, std::function<void(wire::ErrorCode)> done);

  void advance(At at);
  Instant deadline() const;

 private:
  struct Asked {
    std::string id;
    transaction::Request request;
    ConnectionId connection;
    Instant until;
    Done done;
  };

  bool try_answer(const Asked& asked, At at);
  bool overtaken(const Asked& asked) const;
  void retry_waiting(At at);
  void order_producer_id();
  Offset commit_point(const std::string& id) const;
  bool write(transaction::Record record, At at);
  bool write_due(At at);
  void send_markers(const std::string& id);
  void call(TransactionCall call, TransactionCalls::Done done);

  World& world_;
  InternalLog& log_;
  TransactionCalls& calls_;
  Partition& partition_;
  transaction::Coordinator coordinator_;
  std::map<Offset, std::string> prepared_;           // by Prepare record, until that is committed
  std::map<std::string, std::size_t> markers_left_;  // then until its markers are
  std::deque<std::string> marked_;                   // then until Complete is appended
  std::set<std::uint64_t> open_calls_;
  std::deque<Asked> waiting_;  // for the previous transaction to complete, or for a producer id
  bool unblocked_ = false;     // one of these has happened
  std::vector<ProducerId> spare_ids_;
  std::size_t ordered_ids_ = 0;
  Instant write_again_{};  // after the log refused a record
};

}  // namespace edgelog::broker
