#pragma once
// What a gateway tells the sites of its shards about their topics, and when (docs/internals/wire.md). It answers
// each heartbeat from a poll of the log that began after it. When something changes that a site must know, it calls the
// site until a heartbeat comes. Nothing here must survive: a gateway that gains a shard calls all its sites. Pure.
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "gateway/core/assemblies.h"
#include "gateway/core/log_view.h"
#include "gateway/core/sharding.h"

namespace edgelog::gateway {

struct SitesMetrics {
  Counter lists, calls;
};

class Sites {
 public:
  // A new MQTT session: calls and heartbeats may have been lost.
  void session_started(Instant now);
  void own(Instant now, const Shards& shards);
  // What the site's state topic says.
  void online(Instant now, const std::string& agent);
  void offline(const std::string& agent);
  void heartbeat(const std::string& agent, const uplink::Heartbeat& heartbeat,
                 const std::optional<uplink::Question>& question);
  void answered(const uplink::BatchAnswer& answer) { log_.answered(answer); }

  // When sites need the next poll of the log.
  Instant poll_due() const;
  void poll_began(Instant now);
  // `wall` is the gateway's clock.
  void polled(Instant now, WallMillis wall, const uplink::TopicList& list);

  // Publishes to the agent's topic for answers. False: there is no room now.
  using Publish = std::function<bool(const std::string& agent, Bytes payload)>;
  struct Stamp {
    WallMillis wall;
    Duration spread;
    const Assemblies* assemblies = nullptr;                       // null: lists offer no pieces
    const std::map<std::string, WallMillis>* erasures = nullptr;  // by topic
    const std::map<std::string, WallMillis>* deletions = nullptr;
  };
  // Publishes the lists and calls that are due. False: one found no room, and is kept.
  bool send(Instant now, Stamp stamp, const Publish& publish);
  Instant send_due() const;

  // Whether a heartbeat has named the topic.
  bool is_named(const std::string& topic) const { return named_.contains(topic); }
  const SitesMetrics& metrics() const { return metrics_; }

 private:
  struct Stream {
    std::string topic;
    PartitionIndex partition;
  };
  struct Site {
    std::vector<Stream> streams;
    std::uint32_t shard = 0;
    std::int32_t number = 0;  // of its last question
    bool uploading = false;
    Instant call_at = never, relist_at = never;
    std::uint32_t calls = 0;  // since its last heartbeat
  };
  using Questions = std::map<std::string, std::int32_t>;  // their numbers, by agent

  Site* find_or_add(const std::string& agent);
  void call(Instant now, const std::string& agent, Site& site);
  void set_call(const std::string& agent, Site& site, Instant at);
  void call_concerned(Instant now, const LogChanges& changes);
  bool clock_jumped(Instant now, WallMillis wall);
  uplink::SiteList list_for(const std::string& agent, const Site& site);
  bool send_lists(Instant now, Stamp stamp, const Publish& publish);
  bool send_calls(Instant now, const Publish& publish);

  LogView log_;
  SitesMetrics metrics_;
  Shards owned_;
  std::map<std::string, Site> sites_;  // online
  std::set<std::string> named_;
  Questions asked_, in_poll_, to_answer_;  // before, during and after their poll
  std::set<std::pair<Instant, std::string>> calls_;
  std::deque<std::pair<Instant, std::string>> relists_;  // void unless the site's relist_at agrees
  Instant poll_began_at_{}, polled_at_{}, calls_paused_until_{};
  std::optional<WallMillis> polled_wall_;
};

}  // namespace edgelog::gateway
