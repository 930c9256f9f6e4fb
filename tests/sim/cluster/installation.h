#pragma once
// One cluster among several that share a bucket, as its operator sees it.
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/server/tiering/tier_service.h"
#include "common/record/builder.h"
#include "tests/sim/cluster/caller.h"
#include "tests/sim/cluster/sim_bucket.h"

namespace edgelog::sim::cluster {

// Each event is one batch, and its timestamp is its number.
using EventNumbers = std::set<std::int64_t>;
// The numbers from here on belong to the topics `site-*`, which have checks of their own.
inline constexpr std::int64_t first_site_event = 1'000'000;
inline bool is_of_site(const std::string& topic) { return topic.starts_with("site-"); }
void add_event_numbers(EventNumbers& numbers, Bytes batches);  // without those of the site
Buffer numbered_batch(std::int64_t number, const record::BatchBuilder::Finish& options);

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
  std::vector<std::string> topics();       // except internal ones, and those of the site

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
  // What all brokers tell `edgelog status` about the tier.
  std::string problems();

  // Asks the brokers in turn, for a while.
  template <class Response, class Request>
  bool insist(const Request& request, wire::Version version, const std::function<bool(const Response&)>& succeeded);

 private:
  Events& events_;
  Prng& random_;
  Net net_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<std::unique_ptr<Caller>> callers_;  // The network may still call the earlier ones.
  int asked_ = 0;
};

template <class Response, class Request>
bool Installation::insist(const Request& request, wire::Version version,
                          const std::function<bool(const Response&)>& succeeded) {
  for (const Instant until = events_.now() + seconds(30); events_.now() < until; pass(milliseconds(100))) {
    std::optional<bool> outcome;
    callers_.back()->call<Response>(asked_, request, version, seconds(5), [&](const Response* response) {
      outcome = response != nullptr && succeeded(*response);
    });
    while (!outcome) pass(milliseconds(1));
    if (*outcome) return true;
    asked_ = (asked_ + 1) % net_.size();
  }
  return false;
}

}  // namespace edgelog::sim::cluster
