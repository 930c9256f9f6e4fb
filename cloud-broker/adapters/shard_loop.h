#pragma once
// A shard on its event loop: connections bring requests, a turn ends after the events at hand, an alarm
// wakes it, the clocks are read here. Loop thread only.
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "cloud-broker/adapters/audit_file.h"
#include "cloud-broker/adapters/listeners.h"
#include "cloud-broker/adapters/timed_clients.h"
#include "cloud-broker/server/shard.h"
#include "common/io/loop.h"
#include "common/io/sync_pool.h"
#include "common/net/tcp_server.h"

namespace edgelog::broker {

class ShardLoop final : public Service {
 public:
  // The entrances of `options` are those of `listeners`.
  ShardLoop(io::Loop& loop, const Listeners& listeners, io::TcpServerOptions options);
  ~ShardLoop() override;

  // Every reading of the clocks passes through `guard`, which returns the time of day to use. Before recover().
  void guard_clock(std::function<WallMillis(Instant, WallMillis)> guard) { clock_guard_ = std::move(guard); }
  void use_bucket(tier::Bucket& bucket) { bucket_ = &bucket; }  // likewise
  // Recovers. Nobody is served before listen().
  Status recover(port::Disk& disk, BrokerSettings settings, const StoreConfig& store, std::span<const Route> routes,
                 std::uint64_t seed, std::function<void(const Error&)> fatal, Replication* cluster = nullptr);
  // Where the advertised port is 0, clients are told the one that was bound.
  Status listen();
  std::uint16_t port(std::size_t index = 0) const { return server_.port(index); }
  // After every turn, on the loop's thread.
  void on_turn(std::function<void()> watch) { watch_ = std::move(watch); }

  // Hands leadership to other brokers, takes no more requests, answers what is in flight, at most `patience` long, then
  // makes everything durable and calls `done`.
  void stop(Duration patience, std::function<void(Status)> done);

  Shard& shard() { return *shard_; }
  const io::TcpServerMetrics& connections() const { return server_.metrics(); }
  const Gauge& connections_at(std::size_t port) const { return server_.connections_at(port); }
  const TimedClients& times() const { return clients_; }

  void opened(ConnectionId connection, const std::string& peer_host) override;
  void request(ConnectionId connection, Ticket ticket, MutableBytes request) override;
  void closed(ConnectionId connection) override;

 private:
  At now() const;
  bool offload(std::function<void()> work, std::function<void()> done);
  const std::string& listener_at(std::size_t index) const { return listeners_.ports[index].settings.address.listener; }
  void turn_soon();
  void turn();
  void wake_when_due();
  void finish(Duration patience);
  void stop_when_quiet();

  io::Loop& loop_;
  const Listeners& listeners_;
  io::TcpServer server_;
  TimedClients clients_;
  tier::Bucket* bucket_ = nullptr;
  std::optional<AuditFile> audit_file_;
  std::unique_ptr<Shard> shard_;
  io::Alarm alarm_, stopping_;
  Instant alarm_at_ = never, stop_by_ = never;
  bool turn_scheduled_ = false;
  std::function<void()> watch_;
  std::function<WallMillis(Instant, WallMillis)> clock_guard_;
  std::function<void(Status)> stopped_;
  std::size_t offloaded_ = 0;
  std::optional<io::SyncPool> worker_;  // checks PLAIN passwords and flushes the audit file; started on first use
};

}  // namespace edgelog::broker
