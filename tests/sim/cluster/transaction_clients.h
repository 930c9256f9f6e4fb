#pragma once
// Transactional producers, their topics, and a read_committed consumer of each partition.
#include <memory>
#include <span>
#include <vector>

#include "common/wire/create_topics.h"
#include "tests/sim/cluster/transactor.h"

namespace edgelog::sim::cluster {

class TransactionClients {
 public:
  using Nodes = std::span<const std::unique_ptr<Node>>;

  using Configs = std::vector<wire::CreateTopicsRequest::Topic::Config>;

  // `tiering`: settings that move the uncompacted topic to the bucket.
  explicit TransactionClients(ClientWorld world, Configs tiering = {});
  std::uint64_t commits() const;
  void stop();
  // Empty once no replica has an open transaction and the consumers have read everything.
  std::string unfinished(Nodes nodes) const;
  void check_outcome(Nodes nodes);

 private:
  struct Consumer {
    int leader = 0;
    Offset next{0}, stable{0};
    Ledger::Visible visible;
  };

  int some_broker() { return static_cast<int>(world_.random.between(0, world_.net.size() - 1)); }
  void create_topics();
  void find_topics();
  void consume(std::size_t place);
  void consumed(std::size_t place, const wire::FetchResponse::Topic::Partition& answer);
  void trim();
  edgelog::broker::Partition* replica(Node& node, std::size_t place) const;

  ClientWorld world_;
  const Configs tiering_;
  Ledger ledger_{world_.checker};
  Caller caller_{world_.events, world_.net, world_.random};
  std::map<std::string, Uuid> topics_;
  std::vector<std::unique_ptr<Transactor>> transactors_;
  std::array<Consumer, ledger_places.size()> consumers_;
  bool stopped_ = false;
};

}  // namespace edgelog::sim::cluster
