#pragma once
// Keeps the list of places complete for `edgelog watch`. It lists the events that a request covers but its command has
// not listed: those that arrive late, are refilled or restored, or whose command was killed or older than places.
// It saves how far it has searched in edgelog.watch, after the places. One thread.
#include "erase/log/finder.h"
#include "erase/log/restored_periods.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/polled_topics.h"

namespace edgelog::ops::erasing {

class Sweeper {
 public:
  explicit Sweeper(Cluster& cluster) : cluster_(cluster) {}

  // Searches what is new in each topic, for a few seconds at most. One topic's error stops no other.
  Status step();

 private:
  struct Progress {
    std::string basis;                    // A hash of the topic's id and its requests. Another one begins again.
    std::vector<std::int64_t> next = {};  // by partition
    bool has_searched_lake = false;
    std::string saved = {};
  };
  // It grows with each request, since making it again would cost a fetch for each earlier one.
  struct Search {
    Uuid topic_id{};
    std::uint64_t edition = 0;  // of the requests that it has
    std::set<std::string> ids = {};
    bool is_outdated = false;
    bool has_late_rows = false;  // Only a request of an earlier version leaves any in the lake.
    std::optional<Finder> finder = {};
  };

  Status read_requests();
  Status load_progress();
  Status take_requests(const Topic& topic, Search& search);
  Status sweep(const Topic& topic);
  Status sweep_log(const std::string& topic, Search& search, Progress& progress);
  Status sweep_lake(const std::string& topic, Finder& finder, Progress& progress);
  Status list(const std::string& topic, const ErasedPlaces& places);
  Status forget_due_devices();
  Status save_progress();

  Cluster& cluster_;
  PolledTopics topics_{cluster_, {}};
  Follower requests_topic_{cluster_, lake::erasures_topic};
  std::map<std::string, lake::Request> requests_;
  std::uint64_t edition_ = 1;
  std::map<std::string, Progress> progress_;
  std::map<std::string, Search> searches_;
  RestoredPeriods periods_;
  bool is_loaded_ = false;
  Instant devices_due_{}, saving_due_{};
  std::map<std::string, Instant> lakes_due_;
};

}  // namespace edgelog::ops::erasing
