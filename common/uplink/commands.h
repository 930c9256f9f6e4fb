#pragma once
// How a site asks for its commands, and gets them (docs/internals/decisions/commands.md).
//
//   edgelog/1/hb/<agent>   agent    CommandPoll, one for each topic that the site's file names
//   edgelog/1/ack/<agent>  gateway  CommandOffer: at once, and again when there are commands that the poll has not
//   taken
//
// Agents and gateways up to 0.5 ignore both by their first byte. Bytes behind a message are ignored, so both can grow.
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/ids.h"
#include "common/base/time.h"

namespace edgelog::uplink {

inline constexpr std::string_view outcomes_topic = "edgelog.outcomes";
// On each outcome of a site: Command::proof, in decimal.
inline constexpr std::string_view header_proof = "edgelog.proof";

inline constexpr std::size_t command_bytes_max = 2 << 10, command_device_bytes_max = 200;
inline constexpr std::size_t correlation_name_bytes_max = 64, correlation_bytes_max = 128;
// An offer ends with the command that reaches one of these.
inline constexpr std::size_t offer_commands_max = 32, offer_bytes_max = 4 << 10;
// How far a command's timestamp may lie ahead of the server's clock.
inline constexpr Duration command_ahead_max = seconds(5);

// One start of an agent. It is random, and never stored at the site.
using RunId = Strong<struct RunIdTag, std::int64_t>;

// The place of a command in its topic. It rises also when the log is restored or the topic is created again.
struct CommandPosition {
  WallMillis declared{0};  // when the topic was declared for commands
  LeaderEpoch epoch{-1};   // of the record's batch
  Offset offset{-1};
  auto operator<=>(const CommandPosition&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.declared);
    v.field(m.epoch);
    v.field(m.offset);
  }
};

// A header of the sender's, which the outcome repeats. Without a name there is none.
struct Correlation {
  std::string name, value;
  bool operator==(const Correlation&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.name);
    v.field(m.value);
  }
};
// Whether it is within the limits, and its name ends with "correlation" or "correlation id" in any case and
// punctuation, as do correlation-id and kafka_correlationId.
bool is_correlation(std::string_view name, std::string_view value);

struct Command {
  CommandPosition position;
  WallMillis timestamp{0};     // the record's
  std::int64_t age_ms = 0;     // by the gateway's clock, when it sent the offer
  bool history = false;        // it is from before the topic's declaration or the log's last restore
  bool handed_before = false;  // it was first handed to another run, or may have been
  bool superseded = false;     // the topic has a later command with this key
  std::string device, value;
  Correlation correlation = {};
  std::int64_t proof = 0;  // Gateways take no outcome without it.
  bool operator==(const Command&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.position);
    v.field(m.timestamp);
    v.field(m.age_ms);
    v.field(m.history);
    v.field(m.handed_before);
    v.field(m.superseded);
    v.field(m.device);
    v.field(m.value);
    v.field(m.correlation);
    v.field(m.proof);
  }
};

struct CommandPoll {
  RunId run{0};
  Instant asked_at{};  // by the site's steady clock; a gateway only compares and echoes it
  std::string site, topic;
  CommandPosition taken = {};  // the last command that this run has taken
  bool operator==(const CommandPoll&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.run);
    v.field(m.asked_at);
    v.field(m.site);
    v.field(m.topic);
    v.field(m.taken);
  }
};

// Why a site gets no commands of a topic, unless it is `open`.
enum class OfferState : std::int8_t { open, not_declared, twins, other_agent };

struct CommandOffer {
  RunId run{0};  // this and the next are the poll's
  Instant asked_at{};
  std::int64_t held_ms = 0;  // how long the gateway had the poll when it sent this offer; never more than that
  std::string topic;
  OfferState state = OfferState::open;
  std::int64_t wait_ms = 0;            // the topic's deadline
  std::vector<Command> commands = {};  // the oldest open ones behind the poll's `taken`, in order
  bool operator==(const CommandOffer&) const = default;
  template <class V>
  static void describe(V& v, auto& m) {
    v.field(m.run);
    v.field(m.asked_at);
    v.field(m.held_ms);
    v.field(m.topic);
    v.field(m.state);
    v.field(m.wait_ms);
    v.field(m.commands);
  }
};

Buffer encode(const CommandPoll& poll);
Buffer encode(const CommandOffer& offer);
// Both return nothing for another message, and for one that is malformed or breaks a limit above.
std::optional<CommandPoll> command_poll_in(Bytes payload);
std::optional<CommandOffer> command_offer_in(Bytes payload);

}  // namespace edgelog::uplink
