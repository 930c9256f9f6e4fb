#pragma once
// The record commands/TOPIC of edgelog.sites, which declares a topic for commands, and what a record of such a topic
// must look like (docs/internals/formats.md, "Commands"). Pure.
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/ids.h"
#include "common/base/time.h"
#include "common/fleet/bookmark.h"
#include "common/fleet/outcome.h"

namespace edgelog::fleet {

inline constexpr std::string_view handovers_topic = "edgelog.handovers";
inline constexpr Duration command_wait_min = seconds(1), command_wait_max = seconds(7 * 86'400);

// It holds only while both topics have these ids. A topic that was undeleted, copied or mirrored has another.
struct Declaration {
  Uuid topic_id{}, handovers_id{};
  Duration wait{0};      // from a command's timestamp to its deadline
  WallMillis since{0};   // Older commands are history.
  LogPosition end = {};  // So is what the topic held then, whatever the clocks said.
  bool again = false;    // An earlier declaration may have let some of that be carried out.
  bool operator==(const Declaration&) const = default;
};

std::string declaration_key(std::string_view topic);
// The topic, if this is the key of a declaration.
std::optional<std::string> declared_topic(std::string_view key);
std::string encode(const Declaration& declaration);
std::optional<Declaration> decode_declaration(std::string_view value);

// The record of edgelog.sites with the secret from which gateways compute the proofs of their offers.
inline constexpr std::string_view command_secret_key = "secret/commands";
std::string encode_command_secret(std::string_view secret);
// Empty if the value has none.
std::string decode_command_secret(std::string_view value);

// Returns the value without the members that a query adds to a window's result. A query's corrections and retractions,
// and its early and repeated results, are no commands.
std::optional<std::string> command_in(std::string_view value, const std::function<bool(std::string_view)>& has_header);
// Why no site can be given this record. Empty if one can.
std::string command_fault(std::string_view key, std::string_view value);
// A site's name may contain a slash, and the name of a device that takes commands may not.
inline std::string_view site_of_command(std::string_view key) { return key.substr(0, key.rfind('/')); }

// Whether the producer of an outcome's batch is the agent that it names, or for the server's outcome no agent at all.
bool is_said_by(const CommandOutcome& outcome, ProducerId producer);

}  // namespace edgelog::fleet
