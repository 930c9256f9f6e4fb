#pragma once
// One broker: its disk, its process with the real shard and the real cluster, and the alarm of each.
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "cloud-broker/cluster/clock_guard.h"
#include "cloud-broker/cluster/cluster.h"
#include "cloud-broker/log/reserve_disk.h"
#include "cloud-broker/server/shard.h"
#include "common/port/timer.h"
#include "tests/sim/cluster/net.h"
#include "tests/support/sim_disk.h"

namespace edgelog::sim::cluster {

using edgelog::broker::PartitionId;

inline constexpr std::uint16_t kafka_port = 1, peer_port = 2;

// The latest alarm counts, as on a real loop.
class SimTimer final : public Timer {
 public:
  SimTimer(Events& events, Net& net, int machine, Events::Action ring)
      : events_(events), net_(net), machine_(machine), ring_(std::move(ring)) {}
  ~SimTimer() override { *alive_ = false; }
  Instant now() const override { return events_.now(); }
  void wake_at(Instant when) override {
    const std::uint64_t number = ++latest_;
    if (when == never) return;
    net_.run_on(machine_, when, [this, alive = alive_, number] {
      if (*alive && number == latest_) ring_();
    });
  }

 private:
  Events& events_;
  Net& net_;
  int machine_;
  Events::Action ring_;
  std::uint64_t latest_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

struct NodeWeather {
  Duration sync_max = milliseconds(2);
  Duration sync_delay{};                // added to every sync
  bool hung = false;                    // no sync ends
  Duration turn_max = microseconds(5);  // until the process deals with what came
  bool slow_syncs = false;
  Duration clock_error{};
  testing::Survival survival = testing::Survival::nothing;
};

class Node {
 public:
  struct Told {
    std::function<void(Node&)> turned;  // after each turn
    std::function<void(Node&)> ended;   // its process, for whatever reason
    std::function<void(const std::string&)> failed;
    std::function<void(const std::string&)> say;
    std::function<void(Node&)> sweeps = [](Node&) {};  // before its store's timer, which may run retention
  };
  Node(int machine, Events& events, Net& net, Prng& random, Told told);

  void start();
  void kill(bool power);
  void stop();                     // as after a SIGTERM
  void lose_disk();                // while it is dead
  void back_up();                  // while it is dead; return_disk() restores it
  void copy_disk_of(Node& other);  // block by block, while both are dead
  testing::SimDisk& disk() { return *disk_; }
  bool has_old_disk() const { return old_disk_ != nullptr; }
  bool return_disk();  // the one that it lost, as it was then
  bool flip_bit();     // of what some partition holds; false: none holds anything
  // Dies at one of its next effects on the disk, wherever that is.
  void die_within(std::uint64_t effects) { dies_after_ = effects; }
  // Its next sync fails, and the process must end.
  void fail_sync() { disk_->fail_next_sync(); }
  // Leaves about so much room on the disk.
  void fill_disk(std::uint64_t room);
  void empty_disk();  // there is room again, and no sync fails

  WallMillis wall() const { return WallMillis{1'700'000'000'000} + (events_.now() - Instant{}) + weather.clock_error; }
  int machine() const { return machine_; }
  NodeId id() const { return NodeId{machine_ + 1}; }
  bool running() const { return shard_ != nullptr && !dying_; }
  bool stopping() const { return stopping_; }
  edgelog::broker::Shard& shard() { return *shard_; }
  edgelog::broker::cluster::Cluster& cluster() { return *cluster_; }
  NodeWeather weather;
  std::optional<std::string> advertised;                  // instead of its own address
  std::string cluster_id = "simulated-cluster-0000";      // as derived from its settings
  bool single = false;                                    // it starts without `cluster`
  bool restored = false;                                  // its next start is the first one after a restore
  std::unique_ptr<edgelog::broker::tier::Bucket> bucket;  // none: it has no [remote]
  edgelog::broker::tier::Settings tier_settings;
  // Up to where the checker has seen what this process takes for committed.
  std::map<PartitionId, Offset> seen;

 private:
  class Serve;
  edgelog::broker::At at() { return {events_.now(), clock_->read(events_.now(), wall())}; }
  void make_cluster();
  edgelog::broker::BrokerSettings broker_settings();
  void turn_soon();
  void turn();
  void tend_disk();
  void end_sync();
  void watch_disk();
  void die(bool power);
  void die_soon(bool power);
  void refused(const std::string& what, const Error& why);
  void drain();
  void close_when_quiet(Instant by);

  int machine_;
  Events& events_;
  Net& net_;
  Prng& random_;
  Told told_;
  std::unique_ptr<testing::SimDisk> disk_ = std::make_unique<testing::SimDisk>(), old_disk_;
  std::unique_ptr<edgelog::broker::disklog::ReserveDisk> reserve_;  // on `disk_`, while the process runs
  std::optional<edgelog::broker::cluster::ClockGuard> clock_;
  std::optional<edgelog::broker::cluster::ClockHistory> clock_file_, old_clock_file_;
  ServerPort clients_, peers_;
  LinkPort links_;
  std::unique_ptr<Service> service_;
  std::unique_ptr<SimTimer> alarm_, cluster_alarm_;
  std::unique_ptr<edgelog::broker::cluster::Cluster> cluster_;
  std::unique_ptr<edgelog::broker::Shard> shard_;
  std::uint64_t dies_after_ = 0, lives_ = 0, disks_returned_ = 0;
  std::size_t syncing_ = 0;
  bool turn_ = false, dying_ = false, stopping_ = false, full_ = false;
};

}  // namespace edgelog::sim::cluster
