#pragma once
// Decides what becomes of the commands that gateways offer to one run of an agent: README.md has the stages and the
// invariants. Pure; no port may call back into it.
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/token_bucket.h"
#include "common/fleet/outcome.h"
#include "edge-agent/commands/ledger.h"
#include "edge-agent/commands/poller.h"
#include "edge-agent/commands/rule.h"

namespace edgelog::commands {

struct Settings {
  std::string agent, site;
  std::vector<Rule> rules;
  std::int64_t per_second = 5;  // publishes of all rules together
  Duration pulse = seconds(900);
};

// What goes into the agent's log in one transaction.
struct Entry {
  NoteChanges notes;
  std::optional<fleet::CommandOutcome> outcome = {};  // an event of edgelog.outcomes, with the next three
  std::string key = {};
  uplink::Correlation correlation = {};
  std::int64_t proof = 0;
};

// How a publish ended.
struct Delivery {
  enum class Kind : std::uint8_t {
    acknowledged,
    refused,      // it reached no device
    unconfirmed,  // no answer will come
    cut_off,      // the connection ended before the answer
    unheard,      // nobody subscribed, so it waits and is tried again
  } kind = Kind::acknowledged;
  std::string reason = {};
};

class Dispatcher {
 public:
  static constexpr std::size_t pending_max = 1024, pending_of_device_max = 64, under_way_max = 16;
  static constexpr Duration answer_timeout = seconds(30);

  struct Ports {
    std::function<bool(const uplink::CommandPoll&)> poll;  // false: the uplink cannot take it now
    std::function<bool(const Entry&)> store;               // false: the log has no room for it now
    // Why the command cannot be published at this moment; empty: it can.
    std::function<std::string(const Publication&)> obstacle;
    // Follows an empty obstacle(). It sends the command once, and delivered() names the ticket later.
    std::function<void(std::uint64_t ticket, const Publication&, Duration time_left)> publish;
  };
  // `run` is never the same twice. `notes`: what earlier runs have stored. Call tick() next.
  Dispatcher(Instant now, Settings settings, uplink::RunId run, const Notes& notes, Ports ports);

  // The uplink has connected, or a gateway has called.
  void poll_again(Instant now);
  void offered(Instant now, const uplink::CommandOffer& offer);
  // How many entries `store` has taken, and how many of them are on disk.
  std::uint64_t stored() const { return stored_; }
  void durable(Instant now, std::uint64_t entries);
  void delivered(Instant now, std::uint64_t ticket, const Delivery& delivery);
  // Due at deadline(), and when the log may have room or an obstacle may be gone.
  void tick(Instant now);
  Instant deadline() const { return deadline_; }
  // Takes and begins nothing more. A waiting command expires, unless the next run may publish it.
  void stop(Instant now);
  // No publish awaits its answer, and no outcome awaits room.
  bool idle() const;

  const std::vector<Rule>& rules() const { return settings_.rules; }
  // Why the site can get no commands; empty: it can.
  std::string problem() const;
  // Describes the commands that wait for their receivers; empty: none does.
  std::string held_up() const;

 private:
  enum class Stage : std::uint8_t { waiting, noting, publishing };
  using Device = std::pair<std::string_view, std::string_view>;  // its topic and its name
  struct Pending {
    Received received;
    bool in_doubt = false;  // it may have been published already
    Publication publication = {};
    Instant expires_at{};
    Stage stage = Stage::waiting;
    std::uint64_t entry = 0;  // the number of its note among all entries, and its ticket
    Instant answer_due{};
    bool repeated = false;
    std::string obstacle = {};  // the last one
    int unheard = 0;            // publishes that reached nobody
    Instant retry_at{};
    std::optional<std::pair<fleet::Fate, std::string>> withdrawn = {};  // its outcome, if this publish reaches nobody
    WallMillis newest_sent{0};  // of this command and those that it has replaced
    Device device() const { return {received.topic, received.command.device}; }
  };

  bool take(Instant now, const uplink::CommandOffer& offer, const uplink::Command& command, Poller& poller);
  bool replace_older(Pending& pending);
  void enqueue(Pending pending);
  void wait_for_receiver(Instant now, Pending& pending, std::string obstacle);
  void finish_waiting(const std::function<bool(const Pending&)>& which, fleet::Fate fate, const std::string& reason);
  void finish(const Pending& pending, fleet::Fate fate, std::string reason);
  void store_entries();
  void advance(Instant now);
  bool ends(Instant now, const Pending& pending);
  void begin(Instant now, Pending& pending);
  void publish(Instant now, Pending& pending);
  void send_polls(Instant now);
  bool has_room() const { return !stopping_ && unstored_.empty(); }
  void wake_at(Instant when) { deadline_ = std::min(deadline_, when); }

  const Settings settings_;
  const uplink::RunId run_;
  const Instant started_;
  const Ports ports_;
  Ledger ledger_;
  std::map<std::string, Poller> pollers_;  // by topic
  std::list<Pending> pending_;             // in the order of arrival
  std::deque<Entry> unstored_;
  std::uint64_t stored_ = 0, durable_ = 0;
  TokenBucket publishes_, intake_;  // both count commands
  Instant deadline_;
  bool stopping_ = false;
};

}  // namespace edgelog::commands
