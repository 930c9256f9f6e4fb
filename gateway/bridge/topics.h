#pragma once
// The topics that agents may write: creates those that are missing, checks their settings, and asks for their ends and
// leader epochs every 10 s, upon change, and when sites ask. A topic is created when a rule gives its partitions, or
// when an agent has events for it and the rules allow it. One cycle at a time:
//
//   metadata -> create what is missing -> describe settings -> list ends -> on_known
//
// Owner's thread only.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/client/client.h"
#include "common/wire/create_topics.h"
#include "gateway/bridge/topic_demand.h"
#include "gateway/bridge/topic_rules.h"
#include "gateway/bridge/topic_settings.h"
#include "gateway/core/messages.h"

namespace edgelog::gateway {

struct TopicsConfig {
  std::vector<TopicRule> rules{{std::string(any_topic), 0}};  // our own topics need none
  std::int32_t partitions = 3;                                // of topics that agents need; 0: none is created for them
  std::size_t event_topics_max = 1000;                        // no topic is created for agents beyond so many
  Duration retention = seconds(7 * 86'400);
  std::int64_t batch_bytes_max = 768 * 1024;
  std::int16_t replication = replication_of_cluster;  // of created topics; creation waits for so many brokers
  bool tiered = false;                                // created topics of events
  Duration refresh = seconds(10);
  Duration settings_age_max = seconds(300);
};

class Topics {
 public:
  struct Events {
    std::function<void(TopicsKnown)> known;
    // What is wrong with the log's settings, a sentence each; complete, and only when it has changed.
    std::function<void(const std::vector<std::string>&)> findings;
    // Why a topic that is needed cannot be used, after each cycle; empty if all can.
    std::function<void(const std::string&)> blocked = [](const std::string&) {};
    // How many partitions a topic has in the former log: agents keep theirs. Nothing: not known yet.
    std::function<std::optional<std::int32_t>(const std::string&)> former_partitions = [](const std::string&) {
      return 0;
    };
    // A cycle begins: whatever it reports is asked for from now on.
    std::function<void()> began = [] {};
    // Whether a heartbeat has named the topic.
    std::function<bool(const std::string&)> in_use = [](const std::string&) { return false; };
    // Agents may not write such a topic. Call start() when the answer changes.
    std::function<bool(const std::string&)> is_for_commands = [](const std::string&) { return false; };
  };
  Topics(TopicsConfig config, client::Client& client, Timer& timer, Events events);
  void start();
  void metadata_changed();
  // An agent has events for this topic.
  void needed(const std::string& topic);
  // A site needs edgelog.sites or edgelog.questions. Events flow without them, so a refusal is only a finding.
  void needs_own(std::string_view topic);
  // The next cycle begins by then, unless the last one has failed. The latest call counts.
  void poll_by(Instant at) { wanted_ = at; }
  // Whether a rule names the topic, rather than allowing any.
  void tick();
  Instant deadline() const;
  Instant last_known() const { return last_known_; }
  bool fleet_exists() const;

 private:
  using Settings = std::map<std::string, std::string>;
  enum class Step : std::uint8_t { resting, metadata, creating, describing, listing };

  bool listed(const std::string& name, const client::TopicState& state) const;
  bool is_used(const std::string& name) const;
  std::vector<std::string> listed_now() const;
  using Shape = std::vector<std::pair<std::string, std::vector<LeaderEpoch>>>;  // topics with their partitions
  Shape shape_now() const;
  ExpectedSettings expected() const {
    return {config_.retention, config_.batch_bytes_max, config_.replication, config_.tiered};
  }
  TopicShape told_shape(const std::string& name) const;
  void begin();
  void create_missing();
  void ask_for_broker_settings();                                      // and then creates
  std::vector<std::pair<std::string, std::int32_t>> missing_topics();  // with their partitions
  void created(const wire::CreateTopicsResponse& response);
  bool enough_brokers(const std::vector<std::string>& missing);
  void describe();
  void took_settings(std::map<std::string, Settings> topics, Settings broker);
  void list_ends();
  void publish(const client::Client::Offsets& ends);
  // A broker that has just started may not know a topic yet: one that was listed stays so for a minute.
  void keep_missing(TopicsKnown& known);
  void end_cycle(bool good);
  std::int64_t producer_memory_ms() const;
  void keep_gaps();
  std::vector<wire::CreateTopicsRequest::Topic::Config> configs_for(const std::string& name,
                                                                    wire::TopicChoice choice) const;
  // True at the first refusal of a topic's settings. The next attempt leaves the optional ones out.
  bool may_try_with_less(const wire::CreateTopicsResponse::Topic& refused);
  void judge();
  std::vector<std::string> blocking() const;

  TopicsConfig config_;
  client::Client& client_;
  Timer& timer_;
  Events events_;
  Step step_ = Step::resting;
  Instant next_{}, wanted_ = never;  // cycle
  bool failed_ = false;              // the last cycle
  Instant described_at_ = never;
  bool asked_to_keep_gaps_ = false;
  bool started_ = false;
  bool again_ = false;  // an agent needs a topic that the running cycle did not know of
  TopicDemand demand_;
  std::set<std::string, std::less<>> own_needed_;
  std::map<std::string, Settings> topic_settings_;
  Settings broker_settings_;
  std::map<std::string, std::string> create_errors_;
  std::set<std::string> denied_;    // to create, in this cycle
  std::set<std::string> existing_;  // said the last CreateTopics, while metadata did not
  std::set<std::string> refused_settings_;
  bool settings_denied_ = false;
  bool broker_asked_ = false;  // for `broker_settings_`
  std::vector<std::string> findings_;
  Shape shape_;  // of what was told last: as it was when the ends were asked for, since no end is of a later leader
  struct Missing {
    std::size_t partitions;
    Instant since;
  };
  std::map<std::string, Missing> seen_;  // what was told last; `since` when metadata ceased to name it, or never
  // The partitions of topics that sites have used. They keep theirs, so a topic that is made again needs as many.
  std::map<std::string, std::int32_t> used_partitions_;
  Instant last_known_ = never;
};

}  // namespace edgelog::gateway
