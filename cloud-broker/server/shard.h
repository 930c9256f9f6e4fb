#pragma once
// One thread's world of the broker: store, controller, group coordinators, and what waits for them. It is
// driven from outside: requests in, time as an argument, responses out through Clients; so the simulator
// runs the same object as the server does. After every call that may have changed something, turn_soon is
// called, and the driver then calls end_of_turn() once the events at hand are dealt with; wake() when
// deadline() has come.
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>

#include "cloud-broker/server/audit_spool.h"
#include "cloud-broker/server/world.h"
#include "cloud-broker/tier/bucket.h"

namespace edgelog::broker {

struct ShardPorts {
  port::Disk& disk;
  Clients& clients;
  std::function<void()> turn_soon;          // asks for end_of_turn(); may be called many times a turn
  std::function<void(const Error&)> fatal;  // a sync failed: the process must end, answering nobody
  Replication* cluster = nullptr;           // none: this broker is alone
  // Runs `work` on another thread, then `done` on this one; false: too much is waiting. None: work is done here.
  std::function<bool(std::function<void()> work, std::function<void()> done)> offload = {};
  // Stops or resumes the reading of a connection; it serves no request before it returns. None: all are always read.
  std::function<void(ConnectionId, bool paused)> pause = {};
  tier::Bucket* bucket = nullptr;     // none: no topic can be tiered
  AuditSpool* audit_spool = nullptr;  // Without one, entries of the audit trail wait in memory only.
};

class Shard {
 public:
  // Recovers the data directory, the metadata and the groups. `seed`: of ids.
  static Result<std::unique_ptr<Shard>> start(ShardPorts ports, BrokerSettings settings, StoreConfig store,
                                              std::span<const Route> routes, std::uint64_t seed, At at);
  ~Shard();
  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;

  // `listener`: one of BrokerSettings::listeners; empty for `listen`.
  void opened(ConnectionId connection, const std::string& peer_host, const std::string& listener = {});
  void request(At at, ConnectionId connection, Ticket ticket, MutableBytes frame);
  void closed(ConnectionId connection);
  // Sends what was decided to the disk: one round for all that this turn appended.
  void end_of_turn(At at);
  void wake(At at);
  Instant deadline() const;

  // Where port 0 is advertised, clients are told this one.
  void bound_to(std::uint16_t port, const std::string& listener = {});

  // Answers parked fetches; afterwards only commits are waited for.
  void drain();
  bool idle() const;  // nobody waits for a commit
  // Hands what it leads to other brokers, then calls `done`.
  void leave(std::function<void()> done);
  // Makes everything durable, so that the next start has nothing to recover. No request may follow.
  void close(std::function<void(Status)> done);

  // What operators should know although clients are served.
  std::vector<std::string> notes() const;
  // The partitions of internal topics whose groups or transactions have no coordinator, since they could not be read.
  std::vector<std::string> unreadable_coordinators() const;
  // The limits that have refused clients lately.
  std::vector<std::string> limit_notes() const;
  // Not empty: why the connections of `listeners` are closed for now.
  std::string listener_obstacle() const;
  Store& store();
  TierService& tier();
  const BrokerMetrics& metrics() const;

 private:
  Shard(ShardPorts ports, BrokerSettings settings, std::span<const Route> routes, std::uint64_t seed);
  void committed(std::span<Partition* const> partitions);
  Status join_cluster();
  void leading_changed(const PartitionId& partition);
  void refuse(const Context& context, const char* why);
  void serve(At at, ConnectionId connection, Ticket ticket, std::shared_ptr<const Caller> caller, MutableBytes frame);
  void serve_held(At at);

  struct State;
  std::unique_ptr<State> state_;
};

// Whether the request asks which broker leads or coordinates.
bool looks_for_brokers(Bytes request);

}  // namespace edgelog::broker
