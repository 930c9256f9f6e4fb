#pragma once
// Drops the replication slot of a source that has left the pipeline, because PostgreSQL would keep its WAL until the
// disk is full. The worker has a note in its data folder for each slot that it may have made.
#include <string>

#include "connect/worker/applied.h"
#include "connect/worker/connectors.h"

namespace edgelog::connect {

// Writes the notes of the present sources, and adds a connector for each other note. That deletes its note at the end.
Status add_slot_removals(const Applied& applied, http::Readiness& readiness, Connectors& connectors);
// The names of all notes.
std::string noted_slots(const ConnectConfig& config);

}  // namespace edgelog::connect
