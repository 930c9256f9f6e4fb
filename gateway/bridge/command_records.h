#pragma once
// Reads and writes the records that concern commands (docs/internals/formats.md, "Commands"). Pure.
#include <optional>
#include <string>
#include <string_view>

#include "gateway/bridge/tail.h"
#include "gateway/core/command_log.h"

namespace edgelog::gateway {

// The topic of the register of sites, and the key of the record without which it has not begun, or is lost.
inline constexpr std::string_view register_topic = "edgelog.watch", register_mark = "serves";

// Nothing if a site wrote the record, or fleet::command_in() finds no command in it.
std::optional<LoggedCommand> read_command(const Tail::Record& record);
// Nothing if it is no outcome, or its producer is not the one that it names.
std::optional<LoggedOutcome> read_logged_outcome(const Tail::Record& record);
// Nothing for the other records of the register's topic.
std::optional<SiteAssignment> read_assignment(std::string_view key, std::string_view value);

// No two handovers share a key, so a topic that somebody has set to compact loses none.
std::string handover_key(const Handover& handover, WallMillis wall);
std::string handover_json(const Handover& handover);
std::optional<Handover> read_handover(std::string_view value);

}  // namespace edgelog::gateway
