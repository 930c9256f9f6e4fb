#pragma once
// What a broker knows of itself and of its configured peers.
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>

#include "cloud-broker/cluster/messages.h"
#include "common/base/clock_jumps.h"
#include "common/port/links.h"

namespace edgelog::broker::cluster {

// Chooses connections by what the two sides said when they were opened.
using ConnectionFilter = std::function<bool(const Introduction& mine, const Introduction& theirs)>;

struct Self {
  std::string cluster_id;
  NodeId node;
  Uuid directory{};
  Uuid life{};
  LeaderEpoch start{};
  bool observes = false;  // everywhere, since its data is old
  std::string client_host;
  std::int32_t client_port = 0;
  std::vector<Advertised> listeners;
  std::string secret;
  std::map<NodeId, Address> peers;    // without this broker
  std::function<Uuid()> fresh_nonce;  // never the same twice, and not to be guessed
  std::function<WallMillis()> wall;   // this machine's clock
  // K29: the time that this broker leaves out of ages, and who learns what another one leaves out. Both may be null.
  const ClockJumps* clock_jumps = nullptr;
  std::function<void(std::span<const ClockJump>)> count_time_except;
  std::set<NodeId> removed;  // from the cluster, although `peers` or `node` still names them
  Stage stage = Stage::empty;
  bool full = false;  // its disk is full or hangs
  std::int64_t scrub_bytes_per_second = 4 << 20;

  Introduction introduction() const {
    return {cluster_id, node, directory, life, start, observes, client_host, client_port, stage, fresh_nonce()};
  }
};

}  // namespace edgelog::broker::cluster
