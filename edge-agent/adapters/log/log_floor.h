#pragma once
// Keeps programs from a log that a newer version has taken over after `edgelog fleet upgrade`.
#include "edge-agent/adapters/log/log_store.h"

namespace edgelog::agent {

// Code::unsupported if LogOptions::program is too old.
Status check_floor(LogStore& store);
// Makes LogOptions::program the oldest that may open the log, in one transaction. A later format's migration belongs
// into that transaction.
Status raise_floor(LogStore& store);
// Closes the log to programs older than LogOptions::came_from, unless the disk is full.
Status hold_floor(LogStore& store);

}  // namespace edgelog::agent
