#pragma once
// What this broker remembers of the others' data directories, also after a restart: which one each of them had, and how
// often it had been started. So an old disk that is put back, or a backup, is recognised. Shard thread only.
#include <map>
#include <memory>
#include <set>

#include "cloud-broker/cluster/messages.h"
#include "common/port/disk.h"

namespace edgelog::broker::cluster {

class KnownPeers {
 public:
  explicit KnownPeers(port::Disk& disk) : disk_(disk) {}

  void load();
  static Status forget_all(port::Disk& disk);  // waits for the disk
  // Whether it runs on data that is older than what it had when it was seen last.
  bool outdated(const Introduction& peer) const;
  bool met(NodeId peer) const { return met_.contains(peer); }  // since this process started
  // Written in the background: what a crash forgets, the third broker knows.
  void remember(const Introduction& peer);

 private:
  struct Known {
    Uuid directory{}, life{};
    LeaderEpoch start;
  };
  void write();

  port::Disk& disk_;
  std::map<NodeId, Known> peers_;
  std::set<NodeId> met_;
  bool writing_ = false, again_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace edgelog::broker::cluster
