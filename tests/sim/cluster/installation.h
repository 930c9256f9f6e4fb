#pragma once
// One cluster among several that share a bucket, as its operator sees it.
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/server/tiering/tier_service.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/sim_bucket.h"

namespace edgelog::sim::cluster {

// Each event is one batch, and its timestamp is its number.
using EventNumbers = std::set<std::int64_t>;
void add_event_numbers(EventNumbers& numbers, Bytes batches);

class Installation {
 public:
  Installation(Events& events, Prng& random, SimBucket& bucket, int size, const Node::Told& told);

  Node& node(int number = 0) { return *nodes_.at(static_cast<std::size_t>(number)); }
  void start();
  void kill();
  void pass(Duration time);
  Net& net() { return net_; }
  Node* controller();                      // null: there is none now
  edgelog::broker::Controller metadata();  // as the controller has committed it
  std::vector<std::string> topics();

  // These repeat their request for a while, and return whether it succeeded.
  bool create(const std::string& topic, std::int16_t replicas, bool trims);
  bool remove(const std::string& topic);
  bool write(const std::string& topic, std::int64_t number);
  bool delete_records(const std::string& topic, Offset below);
  // By offset. Nothing: the topic cannot be read to its end.
  std::optional<std::map<Offset, std::int64_t>> read(const std::string& topic);
  Offset uploaded_end(const std::string& topic);

  // Repeats an operator's action on the controller while it is under way, as the command does.
  using Action = std::function<void(edgelog::broker::TierService&, const edgelog::broker::MetadataLog::Done&)>;
  wire::ErrorCode act(const Action& action);

  // What `edgelog backup` writes of a single broker.
  std::string backup_file();

 private:
  template <class Response, class Request>
  bool insist(const Request& request, wire::Version version, const std::function<bool(const Response&)>& succeeded);

  Events& events_;
  Prng& random_;
  Net net_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<std::unique_ptr<Caller>> callers_;  // The network may still call the earlier ones.
  int asked_ = 0;
};

}  // namespace edgelog::sim::cluster
