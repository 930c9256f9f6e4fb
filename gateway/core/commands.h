#pragma once
// Decides which commands a gateway offers to which site, what it writes to edgelog.handovers before that, and when it
// says `unknown` (docs/internals/decisions/commands.md). It keeps nothing that must survive: a gateway that starts
// reads the log, and its sites poll when they are called. Pure.
//
// The driver feeds it the log and the polls. Whenever deadline() has come it calls offer(), and whenever it can write
// it takes handovers and verdicts. It need not report a failed write: what is not read back is handed out again.
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/metrics.h"
#include "gateway/core/command_log.h"
#include "gateway/core/sharding.h"

namespace edgelog::gateway {

// A record for edgelog.outcomes.
struct ServerOutcome {
  std::string key;
  uplink::Correlation correlation;
  fleet::CommandOutcome outcome;
};

struct CommandMetrics {
  Counter polls, offered, unknown, refused;
  Gauge open;
};

class Commands {
 public:
  explicit Commands(CommandLimits limits = {}) : limits_(limits) {}

  // Forgets all that was read, so the driver reads again. No poll is answered before the first call.
  void declare(const CommandTopics& topics);
  // The secret of proof.h. It is set before a topic is declared.
  void prove_with(const std::string& secret) { secret_ = secret; }
  // These seven are described in CommandLog.
  void begin_at(const std::string& topic, fleet::LogPosition position) { log_.begin_at(topic, position); }
  void miss_handovers() { log_.miss_handovers(); }
  void logged(WallMillis wall, LoggedCommand command) { changed(log_.add(wall, std::move(command))); }
  void logged(const Handover& handover) { changed(log_.add(handover)); }
  void logged(const LoggedOutcome& outcome) { changed(log_.add(outcome)); }
  void logged(SiteAssignment assignment);
  void caught_up(const std::string& topic, Instant as_of);
  // The log has stamped the handover that was just read with this time. No command is offered as younger than it is by
  // that clock, so a gateway whose own clock is behind sends nothing late.
  void log_time(Instant now, WallMillis appended) { log_clock_ = {now, appended}; }

  void own(const Shards& shards);
  // A new MQTT session: wills may have been missed.
  void session_started();
  void polled(Instant now, const std::string& agent, uplink::CommandPoll poll);
  void offline(WallMillis wall, const std::string& agent);
  // What edgelog.sites says of the agent.
  void twin(const std::string& agent, bool is_twin);

  // Publishes to the agent's topic for answers. False: there is no room now.
  using Publish = std::function<bool(const std::string& agent, const uplink::CommandOffer& offer)>;
  // Does what is due, or a part of it, after which deadline() has come already.
  void offer(Instant now, WallMillis wall, const Publish& publish);
  Instant deadline(Instant now, WallMillis wall) const;
  // There may be room again before deadline() would try.
  void room() { no_room_until_ = {}; }

  std::vector<Handover> take_handovers(std::size_t count_max);
  std::vector<ServerOutcome> take_outcomes(Instant now, WallMillis wall, std::size_t count_max);

  const CommandLog& log() const { return log_; }
  const CommandMetrics& metrics() const { return metrics_; }

 private:
  using PollKey = std::pair<std::string, std::string>;  // agent and topic
  struct Poll {
    uplink::CommandPoll asked;
    Instant came, run_came;  // this poll, and the first one of its run
    std::optional<WallMillis> offline_since = {};
    std::optional<uplink::OfferState> told = {};  // in the last answer to this poll
    int offers = 0;                               // with commands
    Instant repeat_at{};
    uplink::CommandPosition handed_through = {};  // by the last handover that this gateway wanted for the run
    Instant hand_again_at{};
    Instant due = never;
  };

  void changed(const std::optional<CommandChannel>& channel);
  void set_due(const PollKey& key, Poll& poll, Instant at);
  void review_all();
  void review_agent(const std::string& agent);
  void leave_channel(const PollKey& key, const Poll& poll);
  uplink::OfferState state_of(const PollKey& key, const Poll& poll) const;
  bool awaits_record(Instant now, const Poll& poll) const;
  // Returns the offer to send now, if any, and sets when to look again.
  std::optional<uplink::CommandOffer> next_offer(Instant now, WallMillis wall, const PollKey& key, Poll& poll);
  void hand_over(Instant now, const PollKey& key, Poll& poll, const CommandLog::Selection& selection);
  void age_by_log_clock(Instant now, WallMillis wall, std::vector<uplink::Command>& commands) const;
  void add_proofs(const PollKey& key, const Poll& poll, std::vector<uplink::Command>& commands) const;
  void sent(Instant now, const PollKey& key, Poll& poll, const uplink::CommandOffer& offer);
  std::string why_unanswered(WallMillis wall, const CommandLog::Open& open) const;
  std::string why_not_handed(WallMillis wall, const CommandChannel& channel) const;

  const CommandLimits limits_;
  CommandLog log_{limits_, {}};
  bool declared_ = false;
  std::string secret_;
  std::set<std::string> declared_topics_;
  std::set<std::string> unread_;  // topics whose polls wait for the log
  Shards owned_;
  std::set<std::string> twins_;
  std::map<PollKey, Poll> polls_;
  std::map<CommandChannel, std::set<std::string>> agents_;  // that have polled
  std::set<std::pair<Instant, PollKey>> due_;
  std::map<PollKey, Handover> handovers_;
  std::optional<std::pair<Instant, WallMillis>> log_clock_;
  Instant last_turn_{}, no_room_until_{};
  CommandMetrics metrics_;
};

}  // namespace edgelog::gateway
