#pragma once
// Whether a message has room, in its streams and in the log (docs/internals/delivery.md, "When storage is full").
// Readings may fill seven eighths of the log's limit, and doors and streams with a priority fifteen sixteenths. The
// rest is for alarms. What a stream may drop in favour of a message does not count against that message.
#include "edge-agent/core/state.h"

namespace edgelog::agent {

// The setting, or what the disk allows if that is less.
std::int64_t log_limit(const State&);
// So much is not durable yet that every message has to wait for a commit.
bool has_too_much_pending(const State&);
// The disk, and no setting, keeps readings out.
bool is_disk_full(const State&);
// The stream's next events will soon be dropped or have to wait.
bool is_nearly_full(const State&, const Stream&);

// What the fullest of its streams says: take it, wait, or drop it.
Outcome room_for(const State&, const Taken&);
// For the events of several messages together. More than a stream can hold fits once that stream is empty.
Outcome room_for_group(const State&, const Taken& all);

}  // namespace edgelog::agent
