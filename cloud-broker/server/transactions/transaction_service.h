#pragma once
// A broker's part in transactions: it hosts the coordinators of the partitions of `__transaction_state` that it leads,
// verifies writes, and appends the markers that coordinators send. Its calls between brokers also serve the repairs
// after a restore. Shard thread only.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/server/backup_service.h"
#include "cloud-broker/server/coordinator_host.h"
#include "cloud-broker/server/feature_gate.h"
#include "cloud-broker/server/orphan_sweeper.h"
#include "cloud-broker/server/restored_offsets.h"
#include "cloud-broker/server/transactions/transaction_driver.h"
#include "cloud-broker/server/transactions/transaction_verifier.h"

namespace edgelog::broker {

class TransactionService {
 public:
  // `cluster` is null on a single broker.
  TransactionService(World& world, InternalLog& log, Replication* cluster, std::uint64_t seed,
                     TransactionVerifier::Serve serve);

  // Whether `__transaction_state` exists. On the controller, enable() creates it, or sets obstacle().
  bool enabled() const;
  void enable(At at);
  // On another broker: false, with an obstacle(), if the controller does not support transactions.
  bool controller_is_current(At at);
  const std::string& obstacle() const { return obstacle_; }
  std::vector<std::string> unreadable_partitions() const { return host_.unreadable(); }

  // Its leader coordinates the id.
  static PartitionId partition_of(const std::string& id);
  struct Found {
    wire::ErrorCode error = wire::ErrorCode::none;  // 14, 15 or 16
    TransactionDriver* driver = nullptr;            // if there is no error; valid while the handler runs
  };
  Found find(PartitionIndex index);
  Found find(const std::string& id) { return find(partition_of(id).index); }
  void request(const Context& context, const std::string& id, transaction::Request request,
               TransactionDriver::Done done);

  TransactionVerifier& verifier() { return verifier_; }
  BackupService& backups() { return backups_; }
  // Calls `done` once the marker is committed, or with the reason why it may not be.
  void write_marker(const PartitionId& id, const record::TransactionMarker& marker, WallMillis wall,
                    std::function<void(wire::ErrorCode)> done);
  void receive(NodeId from, const TransactionMail& mail) { calls_.receive(from, mail); }

  void start(At at);
  // True: it needs another turn.
  bool end_of_turn(At at);
  Instant deadline() const;
  // The store is about to close: nothing is appended from now on.
  void stop() { paused_until_ = never; }

 private:
  CoordinatorHost::Events host_events();
  TransactionCalls::Ports call_ports();
  void follow_leadership(PartitionIndex index);
  void update_metrics();
  void report(const Error& obstacle, Instant now);

  // transaction_serving.cc
  bool controls() const;
  bool exists(const PartitionId& partition) const;
  Leader route(const TransactionCall& call) const;
  void serve(const TransactionCall& call, const TransactionCalls::Done& done);
  void serve_marker(const TransactionCall& call, const TransactionCalls::Done& done);
  void serve_verify(const TransactionCall& call, const TransactionCalls::Done& done);
  TransactionOutcome serve_unfinished(const TransactionCall& call);
  TransactionOutcome serve_valid_offset(const TransactionCall& call) const;
  std::optional<wire::ErrorCode> verify_here(const TransactionCall& call);

  World& world_;
  InternalLog& log_;
  Replication* const cluster_;
  FeatureGate gate_;
  TransactionCalls calls_;
  TransactionVerifier verifier_;
  OrphanSweeper orphans_;
  RestoredOffsets restored_offsets_{world_, calls_};
  BackupService backups_{world_};
  CoordinatorHost host_;
  std::vector<std::unique_ptr<TransactionDriver>> drivers_;  // null where another broker leads
  std::string obstacle_;
  Instant obstacle_until_{};
  At at_{};  // of the latest turn
  Instant paused_until_{};
};

}  // namespace edgelog::broker
