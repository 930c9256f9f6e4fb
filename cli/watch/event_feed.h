#pragma once
// Reads all topics of events for a Tracker, and keeps its place in edgelog.watch. One thread.
#include "cli/devices/tracker.h"
#include "cli/kafka/reader.h"
#include "common/base/metrics.h"

namespace edgelog::cli {

class EventFeed {
 public:
  struct Place {
    std::string id;                  // of the topic
    std::vector<std::int64_t> next;  // by partition

    bool operator==(const Place&) const = default;
  };
  using Places = std::map<std::string, Place>;  // by topic

  EventFeed(Cluster& cluster, Registry& registry, Counter& events)
      : cluster_(cluster), registry_(registry), events_(events) {}

  // Takes its places from the records of edgelog.watch.
  void load(const EventView& record);
  const Places& places() const { return places_; }
  // Writes those that differ from what the log has.
  void save(const Places& places, const Tracker::Write& write);

  // Reads for at most a few seconds. True: it has reached the ends that the topics had when it began.
  Result<bool> read(Tracker& tracker);

 private:
  struct Lane {
    const std::string* topic;
    Range range;
    std::int64_t* next;
  };
  Status add_lanes(const Topic& topic, std::vector<Lane>& lanes);
  Status read_lane(Lane& lane, Tracker& tracker);

  Cluster& cluster_;
  Registry& registry_;
  Counter& events_;
  Reader reader_{cluster_, Reader::Isolation::uncommitted};  // agents use no transactions
  json::Reader json_;
  Places places_, saved_;
  std::map<std::string, Instant> refused_;  // topics that are left alone until then
};

}  // namespace edgelog::cli
