#pragma once
// Decides when each partition that this broker leads gets its next manifest, runs a few uploads at a time, and reports
// each to the controller until the metadata shows an outcome. Failures are retried without limit. Shard thread only.
#include <map>
#include <optional>
#include <string>
#include <variant>

#include "cloud-broker/tier/drivers/upload.h"

namespace edgelog::broker::tier {

class Uploads {
 public:
  struct Backlog {
    std::uint64_t bytes = 0;
    std::int64_t age_ms = 0;  // of its oldest record
    std::string problem;      // why the last attempt failed
  };

  explicit Uploads(Environment& environment) : environment_(environment) {}
  // `crowded`: the disk is nearly full. `halted`: nothing begins.
  void tick(bool crowded, bool halted);
  bool has_news() const { return news_; }  // an upload ended since the last tick
  void note_news() { news_ = true; }       // the metadata has changed
  void repair(const PartitionId& partition, Offset damaged);
  Backlog backlog(Partition& partition, const Tier& tier) const;  // of a partition that is led here

 private:
  struct Idle {
    Instant until{};
  };
  struct Running {};
  struct Reported {
    Tier next;
    Instant again_at{};
    int times = 0;
  };
  struct Progress {
    std::variant<Idle, Running, Reported> state = Idle{};
    std::optional<WallMillis> waiting_since;  // of the oldest record that is not uploaded
    bool seen = false;                        // it was looked at before, in this term as its leader
    int failures = 0;
    std::optional<Error> failure;
    Instant tidy_at{};  // rewrites and merges wait until then
    bool mergeable = false;
    std::optional<Offset> damaged;
  };

  void watch(Partition& partition, const Tier& tier, Progress& progress) const;
  void follow_report(const PartitionId& id, const Tier& tier, Progress& progress);
  bool is_append_due(Partition& partition, const Tier& tier, const Progress& progress, bool crowded) const;
  std::optional<Task> due(Partition& partition, const Tier& tier, const Progress& progress, bool crowded) const;
  bool begin(Partition& partition, const Tier& tier, Task task, Progress& progress);
  void ended(const PartitionId& id, Task task, WallMillis began, Result<Uploaded> outcome);

  Environment& environment_;
  std::map<PartitionId, Progress> progress_;
  TierKey next_in_turn_{};
  std::size_t running_ = 0;
  std::uint64_t reserved_bytes_ = 0;  // of memory, by those that run
  Instant paced_until_{};
  bool news_ = false;
};

}  // namespace edgelog::broker::tier
