#pragma once
// Reads and writes the records that concern commands (docs/internals/formats.md, "Commands"). Pure.
#include <optional>
#include <string>
#include <string_view>

#include "gateway/bridge/tail.h"
#include "gateway/core/command_log.h"

namespace edgelog::gateway {

// Nothing if a site wrote the record, or fleet::command_in() finds no command in it.
std::optional<LoggedCommand> read_command(const Tail::Record& record);
// Nothing if it is no outcome, or its producer is not the one that it names.
std::optional<LoggedOutcome> read_logged_outcome(const Tail::Record& record);

std::string handover_json(const Handover& handover);
std::optional<Handover> read_handover(std::string_view value);

}  // namespace edgelog::gateway
