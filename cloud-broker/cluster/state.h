#pragma once
// What a Cluster consists of once it was started.
#include <map>
#include <set>
#include <utility>

#include "cloud-broker/cluster/assignments.h"
#include "cloud-broker/cluster/claim.h"
#include "cloud-broker/cluster/clocks.h"
#include "cloud-broker/cluster/cluster.h"
#include "cloud-broker/cluster/disk_watch.h"
#include "cloud-broker/cluster/known_peers.h"
#include "cloud-broker/cluster/restorer.h"
#include "cloud-broker/cluster/salvager.h"
#include "cloud-broker/cluster/scrubber.h"
#include "cloud-broker/cluster/transfer.h"

namespace edgelog::broker::cluster {

struct Cluster::State {
  State(Cluster& cluster, Store& on, Partition& metadata, Events told)
      : known(cluster.ports_.disk),
        store(on),
        metadata_id(metadata.id()),
        events(std::move(told)),
        formation(cluster.self_, on, metadata, {[&cluster] { cluster.stage_changed(); }, soon()}),
        replicas(on, cluster.self_.node, cluster.prng_.next(), cluster.replica_events()),
        followers(replicas, {[this](const Asked& to, const ReplicateResponse& response, std::vector<Buffer> batches) {
                               listener.answer(to, response, std::move(batches));
                             },
                             soon()}),
        listener(cluster.self_, cluster.ports_.clients, cluster.ports_.timer, cluster.listener_events()),
        peers(cluster.self_, cluster.ports_.links, cluster.ports_.timer, cluster.prng_.next(), cluster.peer_events()),
        fetcher(
            on, replicas, peers, cluster.ports_.timer,
            {events.old_copy, [&cluster](NodeId leader, const PartitionId& id) { cluster.shun(leader, id); }, soon()}),
        restorer(on, replicas, peers, cluster.ports_.timer, soon()),
        assignments(replicas),
        salvager(replicas, assignments, cluster.ports_.disk, events.name, events.caught_up_with_bucket),
        scrubber(replicas, cluster.ports_.disk, cluster.ports_.timer.now(), cluster.self_.scrub_bytes_per_second,
                 cluster.prng_.next()),
        disk(on, cluster.ports_.timer),
        detours(peers, cluster.ports_.timer),
        transfer(replicas, peers, detours, on, metadata.id()),
        health(replicas, peers),
        clocks(cluster.self_.peers.size() + 1) {}

  std::function<void()> soon() const {
    return [this] { events.turn_soon(); };
  }

  KnownPeers known;
  Store& store;
  const PartitionId metadata_id;
  const Events events;
  Formation formation;
  Replicas replicas;
  Followers followers;
  Listener listener;
  Peers peers;
  Fetcher fetcher;
  Restorer restorer;
  Assignments assignments;
  Salvager salvager;
  Scrubber scrubber;
  DiskWatch disk;
  Detours detours;
  Transfer transfer;
  Health health;
  Clocks clocks;
  bool clock_overruled = false;  // as last logged
  struct Shunned {
    Uuid life{};
    Instant until{};
    std::string why;
  };
  std::map<NodeId, Shunned> shunned;  // K21
  // K15: new partitions that this broker would vote in, until it has all metadata for the first time since its start.
  std::map<PartitionId, std::pair<Partition*, Replication::Placement>> postponed;
  bool knows_metadata = false;
  Instant awaits_metadata_until{};  // K31
  LeaderEpoch controls_in{-1};      // K32: the latest epoch in which the shard was told that it leads the metadata
  // Until all have. Under load there may be no moment at which all of them have everything.
  std::set<PartitionId> caught_up;
  std::set<NodeId> accusers;               // say that this broker's data is old, as it says of theirs
  std::map<PartitionId, Claim> elsewhere;  // leaders of partitions without a replica here
  Instant repeat_claims_at{};
  std::map<NodeId, VotesRequest> claims;  // of this turn, for brokers that do not vote there
  std::set<NodeId> silent;                // they are no majority of any partition that is led here
  Instant answered{};                     // a majority, this broker included, answered what was asked then
  Instant deposed_at = never;             // unless it answers again, the others soon elect somebody else
};

}  // namespace edgelog::broker::cluster
