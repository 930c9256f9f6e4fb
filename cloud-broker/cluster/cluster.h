#pragma once
// A broker's part in a cluster: joins peers, listener and replicas, and sees to it that a new cluster forms once. Shard
// thread only.
#include <memory>
#include <string>

#include "cloud-broker/cluster/fetcher.h"
#include "cloud-broker/cluster/followers.h"
#include "cloud-broker/cluster/formation.h"
#include "cloud-broker/cluster/health.h"
#include "cloud-broker/cluster/listener.h"
#include "cloud-broker/cluster/peers.h"
#include "cloud-broker/cluster/replicas.h"
#include "cloud-broker/server/replication.h"

namespace edgelog::broker::cluster {

struct ClusterPorts {
  Links& links;      // to other brokers
  Clients& clients;  // their connections to the replication listener
  Timer& timer;      // its alarm calls Cluster::on_alarm()
  std::function<WallMillis()> wall;
  port::Disk& disk;  // the store's
};

class Cluster final : public Replication, public Service {
 public:
  // `self.directory` and `self.stage` are filled by start().
  Cluster(Self self, ClusterPorts ports, std::uint64_t seed);
  ~Cluster() override;

  Status start(Store& store, Partition& metadata, Events events) override;
  void open(Partition& partition, const Placement& placement) override;
  void remove(const PartitionId& partition) override;
  void drop_copy(const PartitionId& partition) override;
  bool may_drop_copy(const PartitionId& partition) override;
  void flushed(std::span<Partition* const> partitions) override;
  void written(std::span<Partition* const> partitions) override;
  void start_flushed(std::span<Partition* const> partitions) override;
  bool start_committed(const PartitionId& partition, Offset start) const override;
  void end_of_turn() override;
  void forward(const Caller& caller, Bytes frame, Answer answer) override;
  void forward_to(NodeId node, const Caller& caller, Bytes frame, Answer answer) override;
  void send(NodeId to, const TransactionMail& mail) override;
  void report_upload(const PartitionId& partition, const Tier& next) override;
  void report_continuity(const std::string& generation) override;
  void set_removed(const std::set<NodeId>& removed) override;
  bool disk_full(NodeId node) const override;
  bool supports(NodeId peer, std::string_view feature) const override;
  void leave(std::function<void()> done) override;
  void prefer(const std::vector<PartitionId>& partitions) override;
  void stop() override;
  bool certain() const override;
  bool has_all_metadata() const override;
  bool alone() const override;
  bool cut_off() const override;
  WallMillis agreed_time(Instant now, WallMillis own) const override;
  void on_alarm();
  const std::string& id() const { return self_.cluster_id; }
  // Some of its replicas lost data and do not vote, or it has not joined yet.
  bool observes() const;
  // Another broker has contradicted what is committed here (K21).
  bool contradicted() const;
  // Not empty: why this broker is of no use to clients now, for /readyz.
  std::string problem();
  // What operators should know of although clients are served: who does not answer, and what is copied again.
  std::vector<std::string> notes() const;
  struct Metrics {
    const HealthMetrics& health;
    const FetcherMetrics& fetcher;
    const Counter& elections;
    const Counter &scrubbed_bytes, &scrub_passes;
  };
  Metrics metrics() const;  // once it was started

  std::vector<Member> members() const override;
  std::vector<Member> departed() const override;
  std::optional<Member> member(NodeId node) const override;
  Leading leading(const PartitionId& partition) const override;
  Leader leader(const PartitionId& partition) const override;
  bool in_sync(const PartitionId& partition, NodeId replica) const override;
  Offset follower_end(const PartitionId& partition, NodeId follower) const override;

  void opened(ConnectionId connection, const std::string& peer_host) override;
  void request(ConnectionId connection, Ticket ticket, MutableBytes request) override;
  void closed(ConnectionId connection) override;

 private:
  struct State;  // what exists once it was started
  Peers::Events peer_events();
  Listener::Events listener_events();
  Replicas::Events replica_events();
  std::vector<NodeId> brokers() const;  // all that were not removed; each keeps the metadata
  std::vector<NodeId> voters() const;   // of the metadata: fewer while one broker grows to three
  bool lone_voter() const;              // of the metadata
  bool retired(NodeId node) const;      // it was removed, and votes nowhere any more
  void schedule();
  void assign();
  void stage_changed();
  void renew();
  void resign_when_deposed();
  std::set<NodeId> silent_minority() const;
  void resign_where_outvoted();
  void joined(NodeId peer);
  void send_claims(NodeId peer);
  void repeat_claims();
  void note_claims(NodeId from, const VotesRequest& request);
  void votes(NodeId from, const VotesRequest& request);
  ProveResponse admit(const Introduction& peer);
  void outdated(NodeId by, bool both);
  std::string objection_to(const Introduction& peer) const;
  void shun(NodeId peer, const PartitionId& partition);
  void disconnect(const ConnectionFilter& chosen);
  ReachResponse reach(NodeId asker, NodeId lost);
  void watch_disk();
  void read_clock(NodeId node);
  std::string wrong_address() const;
  std::string refusals() const;
  std::string stuck_partitions() const;
  std::string copying();
  void stage_heard(NodeId peer, Stage stage);
  void role_changed(const PartitionId& id, Replica& replica);
  void set_leaves(Replica& replica, bool leaves);
  void open_postponed();

  Self self_;
  ClusterPorts ports_;
  Prng prng_;
  Instant alarm_at_ = never;
  bool caught_up_ = false;  // since it was started, and since its disk was full
  bool stopped_ = false;
  std::unique_ptr<State> state_;
};

}  // namespace edgelog::broker::cluster
