#pragma once
// Delivers a TransactionCall to the broker in charge, which may be this one, and retries until it has a final outcome.
// Calls are served and callbacks run only inside exchange(), so they may append. Shard thread only.
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "cloud-broker/server/cluster_view.h"
#include "cloud-broker/server/transactions/transaction_mail.h"

namespace edgelog::broker {

class TransactionCalls {
 public:
  using Done = std::function<void(TransactionOutcome)>;
  struct Ports {
    std::function<Leader(const TransactionCall&)> route;
    std::function<void(const TransactionCall&, const Done&)> serve;
    std::function<void(NodeId, const TransactionMail&)> send;  // may lose it
  };

  // `first_number` is random, so that an outcome meant for an earlier process matches no call.
  TransactionCalls(NodeId self, std::uint64_t first_number, Ports ports)
      : self_(self), next_number_(first_number), ports_(std::move(ports)) {}

  std::uint64_t start(TransactionCall call, Done done);
  void cancel(std::uint64_t number) { pending_.erase(number); }
  void receive(NodeId from, TransactionMail mail);

  void exchange(Instant now);
  bool has_work() const { return !unsent_.empty() || !inbox_.empty() || !outbox_.empty(); }
  Instant deadline() const { return pending_.empty() ? never : review_at_; }

 private:
  struct Pending {
    TransactionCall call;
    Done done;
    Leader sent_to = {};
    Instant resend_at{};
    Duration timeout = milliseconds(250);
  };

  void send_if_due(Pending& pending, Instant now);
  void finish(const TransactionOutcome& outcome);
  TransactionMail& mail_to(NodeId node);

  const NodeId self_;
  std::uint64_t next_number_;
  const Ports ports_;
  std::map<std::uint64_t, Pending> pending_;
  std::vector<std::uint64_t> unsent_;
  std::vector<std::pair<NodeId, TransactionMail>> inbox_;
  std::map<NodeId, std::vector<TransactionMail>> outbox_;
  Instant review_at_{};
};

}  // namespace edgelog::broker
