#pragma once
// What the threads of `edgelog watch` share. Any thread.
#include <atomic>
#include <memory>

#include "common/http/admin.h"
#include "ops/adapters/zones.h"
#include "ops/kafka/cluster.h"
#include "ops/model/snapshot.h"
#include "watch/alerts/unstored_faults.h"
#include "watch/destination.h"

namespace edgelog::ops::watch {

struct WatchConfig {
  ClusterOptions cluster;
  std::vector<Address> workers;
  std::vector<Destination> destinations;
  std::string name, ping_url;
  std::string console_url = "http://127.0.0.1:8090";
  Duration alert_after = seconds(300);

  Sender sender() const {
    const auto local_time = [](const std::string& zone, std::int64_t ms) {
      const TimeText text = times_in_zone(zone, "%Y-%m-%d %H:%M:%S %Z");
      return text ? text(ms) : "";
    };
    return {name, console_url, io::wall_now().value(), local_time};
  }
  std::vector<Audience> audiences() const {
    std::vector<Audience> all;
    all.reserve(destinations.size());
    for (const Destination& destination : destinations) all.push_back(destination.audience);
    return all;
  }
};

using Digests = std::map<std::string, Digest>;  // by the destination's id

using EventPlaces = std::vector<std::pair<Source, std::int64_t>>;  // with the offset

inline constexpr const char* not_elected_yet = "it has not joined its group yet";

struct Board {
  // Each time that this instance is elected has a new number. It is 0 while another one is active, or may be.
  std::int64_t term() const { return io::boottime_now().value() < lease_end.load() ? elected.load() : 0; }
  // Sleeps, but not beyond a stop.
  void rest(Cluster& cluster, Duration time) const {
    const Instant end = io::boottime_now() + time;
    while (!stopping && io::boottime_now() < end) cluster.pause(std::min(time, milliseconds(200)));
  }

  std::atomic<bool> stopping{false};
  std::atomic<bool> has_unmarked_messages{false};   // They are on their way, or not yet marked as sent in the log.
  std::atomic<bool> has_reported_full_disk{false};  // and not yet its end
  std::atomic<std::int64_t> elected{0}, lease_end{0};
  http::Readiness readiness;  // by the subjects start, election, alerts, alarms, devices and notify

  struct Sites {
    Instant at{};
    std::shared_ptr<const Presences> presences;
  };
  http::Shared<Sites> sites;  // of the last survey that could read everything

  // The last survey. After an error it keeps the snapshot and the sites of an earlier one, if there was any.
  struct Surveyed {
    std::int64_t term = 0;
    Instant at{};
    std::string error;
    std::shared_ptr<const Snapshot> snapshot;
    std::shared_ptr<const Presences> sites;
  };
  http::Shared<Surveyed> surveyed;
  http::Shared<FullDisks> full_disks;  // They are known also while the log can store nothing.
  http::Shared<Digests> digests;
  // The latest events of devices that have just got a limit, of each key the newest first. The thread that lists the
  // devices fills it only while it is empty, and that of the alarms empties it.
  http::Shared<EventPlaces> untried;
  http::Shared<std::vector<std::string>> problems;  // of `watch` itself
  Counter events, messages;
  Gauge devices;
};

// Each runs until the stop.
void stand_for_election(const WatchConfig& config, Board& board);
void survey_pipeline(const WatchConfig& config, Board& board);
void send_alerts(const WatchConfig& config, Board& board);
void track_devices(const WatchConfig& config, Board& board);

}  // namespace edgelog::ops::watch
