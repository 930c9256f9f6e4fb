#pragma once
// The list of topics that goes to all subscribers: agents up to 0.3, and later ones whose question nobody answers. They
// need it every 10 s, so it holds only the topics that heartbeats or the settings name. Pure.
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "gateway/core/log_view.h"

namespace edgelog::gateway {

class Broadcast {
 public:
  // Whether the gateway's settings name a topic.
  using Configured = std::function<bool(const std::string&)>;
  explicit Broadcast(Configured configured) : configured_(std::move(configured)) {}

  // The MQTT server may have forgotten the list, and heartbeats may have been missed.
  void session_started(Instant now);
  // A heartbeat names the topic.
  void named(const std::string& topic);
  bool is_named(const std::string& topic) const { return named_.contains(topic); }
  // An agent has connected that sends nothing before a broadcast. They come no closer than `pause`.
  void wanted(Duration pause);

  // When a poll is needed for the next one.
  Instant due() const { return due_; }
  // What to publish, if anything.
  std::optional<uplink::TopicList> polled(Instant now, const uplink::TopicList& list, const LogChanges& changes);

 private:
  bool offers(const std::string& topic, Instant now) const;

  Configured configured_;
  std::set<std::string> named_;
  Instant sent_at_{}, due_{};
  Instant whole_until_ = never;  // until every agent has sent a heartbeat, nobody knows which topics they need
};

}  // namespace edgelog::gateway
