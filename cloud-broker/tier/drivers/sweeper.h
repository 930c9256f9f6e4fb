#pragma once
// The controller's search for objects that nobody names (garbage.h). It lists a folder soon after records have left it,
// now and then while it only grows, and the whole generation rarely, for uploads that arrived late. Shard thread only.
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "cloud-broker/tier/drivers/environment.h"
#include "cloud-broker/tier/garbage.h"

namespace edgelog::broker::tier {

class Sweeper {
 public:
  explicit Sweeper(Environment& environment) : environment_(environment) {}
  void set_baseline(Baseline baseline);
  // `active`: this broker is the controller, and may delete.
  void tick(bool active);
  const std::string& problem() const { return problem_; }
  // The latest baseline by which nothing was left to delete, or null.
  const Baseline* finished() const { return finished_.get(); }

 private:
  struct Swept {
    Tier tier;  // as it was then
    Instant at{};
  };
  // The listing of one prefix.
  struct Search {
    std::string prefix, after;
    std::deque<std::string> keys;  // of the latest page, not judged yet
    bool more = true;
    std::shared_ptr<const Baseline> baseline;  // for the keys of `partition`
    std::optional<TierKey> partition;
    std::set<std::string> named;
    std::vector<Pin> unread;            // manifests and pages whose names are still missing from `named`
    std::int64_t unknown_through = -1;  // One of this version could not be read, so no older object goes.
    std::set<std::string> unfinished;   // folders that have to be searched again
  };

  void plan();
  void plan_unpinned();
  void enqueue(const std::string& prefix);
  void advance();
  void end_search();
  void list();
  void turn_to(const TierKey& partition);
  void read_names();
  void remove(const std::string& key);
  void failed(const Error& error);

  Environment& environment_;
  std::shared_ptr<const Baseline> baseline_;
  std::shared_ptr<const Baseline> planned_, finished_;  // while this broker has been sweeping without a break
  std::map<std::string, Swept> swept_;                  // by folder
  std::deque<std::string> prefixes_;
  std::set<std::string> again_;  // folders
  std::optional<Search> search_;
  std::size_t requests_ = 0;  // under way
  bool active_ = false;
  Instant everything_at_{}, retry_at_{};
  int failures_ = 0;
  std::string problem_;
};

}  // namespace edgelog::broker::tier
