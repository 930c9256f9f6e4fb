#pragma once
// How a new cluster forms once, and why an empty broker does not vote in an old one: first all brokers say that they
// are empty, then each stores that it belongs to the cluster, and only when all have stored it does the first one vote.
// So a broker that is empty while another one is active has lost its data, or replaces one that had it: its vote could
// lose what that one had acknowledged, so it observes until it has copied everything.
//
// What is stored is the epoch of the metadata partition: none, 0, or more. Shard thread only.
#include <functional>
#include <map>

#include "cloud-broker/cluster/self.h"
#include "cloud-broker/partition/store.h"

namespace edgelog::broker::cluster {

class Formation {
 public:
  struct Events {
    std::function<void()> stage_changed;  // self.stage
    std::function<void()> turn_soon;
  };
  Formation(Self& self, Store& store, Partition& metadata, Events events);

  static Stage stored_stage(const Partition& metadata);
  void heard(NodeId peer, Stage stage);
  bool undecided() const { return self_.stage == Stage::empty && !storing_; }

 private:
  bool all_at(Stage stage) const;
  void store(Stage next, NodeId vote);

  Self& self_;
  Store& store_;
  Partition& metadata_;
  Events events_;
  std::map<NodeId, Stage> peers_;
  bool storing_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker::cluster
