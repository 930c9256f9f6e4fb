#pragma once
// Which commands are open, and which run of an agent got each first. It is computed from the topics for commands, from
// edgelog.outcomes and from edgelog.handovers, which may be read in any order relative to each other. Pure.
//
//   read -> waiting --deadline, or too many wait--> overdue
//              `------------- an outcome is read -------'--> forgotten
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/fleet/bookmark.h"
#include "common/fleet/outcome.h"
#include "common/uplink/commands.h"
#include "gateway/core/recent_commands.h"
#include "gateway/core/site_agents.h"

namespace edgelog::gateway {

// A topic that is declared for commands.
struct CommandTopic {
  Duration wait{0};
  WallMillis declared{0};
  LeaderEpoch epoch{0};         // its present one
  fleet::LogPosition end = {};  // this and the next are the declaration's
  bool again = false;
  bool operator==(const CommandTopic&) const = default;
};
using CommandTopics = std::map<std::string, CommandTopic>;

struct LoggedCommand {
  fleet::CommandId id;
  std::string key, value;
  uplink::Correlation correlation = {};
};

struct LoggedOutcome {
  fleet::CommandId id;
};

// One site's commands in one topic.
struct CommandChannel {
  std::string topic, site;
  auto operator<=>(const CommandChannel&) const = default;
};

struct CommandHolder {
  std::string agent;
  uplink::RunId run{0};
  bool operator==(const CommandHolder&) const = default;
};

// Gives the holder the channel's commands up to `through`, except those that an earlier handover covers.
struct Handover {
  CommandChannel channel;
  CommandHolder holder;
  uplink::CommandPosition through;
  bool operator==(const Handover&) const = default;
};

struct CommandLimits {
  std::size_t channel_commands_max = 1000;
  std::size_t waiting_bytes_max = 64 << 20;
  std::size_t early_outcomes_max = 200'000;  // that were read before their commands
  std::size_t polls_max = 200'000, agent_polls_max = 64;
};

class CommandLog {
 public:
  struct Open {
    LoggedCommand logged;
    std::string site;     // empty if there is a refusal
    std::string refusal;  // why no gateway can ever offer it
    WallMillis deadline;
    std::optional<Duration> age_when_ahead = {};  // It was read when it lay in the future, and must not ripen.
    bool history = false, superseded = false, crowded_out = false;
    std::optional<uplink::CommandPosition> successor = {};  // its device's next command, whatever the time of that
    bool may_lack_handover = false;                         // It may have been handed over, although no record says so.
    std::optional<Instant> overdue_since = {};
    WallMillis newest_sent{0};  // of this command and those that it has superseded
  };
  // What a run may be offered next.
  struct Selection {
    bool lags = false;                                  // A handover names a command that has not been read yet.
    std::vector<uplink::Command> commands = {};         // They are covered by a handover.
    std::optional<uplink::CommandPosition> first = {};  // Without `commands`: the first and last that need one.
    uplink::CommandPosition last = {};
  };

  CommandLog(CommandLimits limits, const CommandTopics& topics);

  // The records of each topic come in the log's order. These return the channel that has changed, if any.
  std::optional<CommandChannel> add(WallMillis wall, LoggedCommand command);
  std::optional<CommandChannel> add(const LoggedOutcome& outcome);
  std::optional<CommandChannel> add(const Handover& handover);
  // The register is read before the first command. A site that is recorded later gets the commands that wait for it.
  void add(SiteAssignment assignment);
  // The topic is read from this bookmark on, so earlier commands need no outcome.
  void begin_at(const std::string& topic, fleet::LogPosition position) { topics_.at(topic).begin = position; }
  // Handovers that should have been read are deleted. The driver says so before it reads the first command.
  void miss_handovers() { misses_handovers_ = true; }
  // Everything in this topic, of any of the three kinds, that was committed before `as_of` has been added.
  void caught_up(const std::string& topic, Instant as_of);

  const SiteAgents& sites() const { return sites_; }
  const CommandTopic* find_topic(const std::string& topic) const;
  // The earliest such instant of the topic, the outcomes and the handovers.
  std::optional<Instant> known_until(const std::string& topic) const;
  // While one is false, the reader of those topics should pause.
  bool has_room_for_commands() const { return held_bytes_ < 2 * limits_.waiting_bytes_max; }
  bool has_room_for_outcomes() const;

  Selection select(WallMillis wall, const CommandChannel& channel, const CommandHolder& asker,
                   uplink::CommandPosition taken) const;
  // The sites that would give waiting commands to this one if it were recorded, since their names read as its devices.
  std::vector<std::string> sites_within(const CommandChannel& channel) const;
  // Null unless a handover covers it.
  const CommandHolder* holder_of(const Open& open) const;

  // Makes overdue what has reached its deadline or exceeds a limit.
  void expire(Instant now, WallMillis wall);
  Instant next_expiry(Instant now, WallMillis wall) const;
  // A command that was overdue already when the outcomes were last read to their end, or null.
  const Open* next_overdue() const;
  // next_overdue() returns that command again only once the outcomes have been read to `until`.
  void postpone(const Open& open, Instant until);

  // The topic's oldest command that has been read and has no outcome.
  std::optional<Offset> first_open(const std::string& topic) const;
  std::size_t size() const { return open_.size(); }

 private:
  using Place = std::pair<std::string, Offset>;  // with the topic
  struct Topic {
    CommandTopic declared;
    fleet::LogPosition begin = {};
    uplink::CommandPosition read = {};  // of the last command
    std::optional<Instant> read_until = {};
    std::set<fleet::CommandId> early = {};  // of outcomes whose commands lie beyond `read`
  };
  struct Channel {
    std::set<Offset> waiting, superseded;                      // the second is a part of the first
    std::map<std::string, Offset> newest;                      // of those, by key
    std::map<uplink::CommandPosition, CommandHolder> holders;  // by `through`
  };

  uplink::CommandPosition position_of(const fleet::CommandId& id) const;
  std::string refusal_of(const LoggedCommand& command) const;
  static bool went_to_earlier_run(const Channel& line, uplink::CommandPosition position, const CommandHolder& asker);
  uplink::Command to_offer(WallMillis wall, const Open& open) const;
  bool had_early_outcome(Topic& topic, const fleet::CommandId& id);
  void put_in_order(const CommandChannel& channel, Open& open);
  void start_waiting(Open& open);
  void supersede(Channel& line, Open& open);
  Place next_to_evict() const;
  void stop_waiting(const Open& open);
  void make_overdue(Instant now, Open& open);
  bool may_expire() const { return outcomes_until_ && handovers_until_; }

  CommandLimits limits_;
  SiteAgents sites_;
  RecentCommands recent_;
  std::map<std::string, Topic> topics_;
  std::optional<Instant> outcomes_until_, handovers_until_;
  std::map<Place, Open> open_;
  std::map<CommandChannel, Channel> channels_;
  std::set<CommandChannel> crowded_;
  std::set<Place> superseded_;  // of all channels
  std::set<std::pair<WallMillis, Place>> waiting_;
  std::set<std::pair<Instant, Place>> overdue_;
  std::size_t waiting_bytes_ = 0, held_bytes_ = 0, early_count_ = 0;
  bool misses_handovers_ = false;
};

}  // namespace edgelog::gateway
