#pragma once
// Operations on the copies of acknowledged batches (docs/internals/decisions/refill.md). They travel in a transaction,
// in its order, but the copies are not part of the database. Any copy may be missing at any time.
#include <cstdint>
#include <string>
#include <variant>

#include "edge-agent/core/rows.h"

namespace edgelog::agent {

// Where the log had a batch under a leader epoch.
struct LogPlace {
  enum class Kind : std::int8_t { unknown = 0, begins_at = 1, ends_before = 2 };
  Kind kind = Kind::unknown;
  LeaderEpoch epoch{-1};
  Offset offset{-1};
  Offset lowest{0};  // With ends_before, and if it is pending: it begins here or later.

  static LogPlace ahead_of(LeaderEpoch epoch, Offset earlier_events) {
    return {Kind::unknown, epoch, earlier_events, Offset{-1}};
  }
  // The batch may have landed without an answer: from `offset` on while `epoch` lasts. Another epoch may be that of a
  // restore, and then only `lowest` holds.
  bool is_pending() const { return kind == Kind::unknown && epoch.value() >= 0 && lowest.value() >= 0; }
  // Earlier events may stand in the log from `offset` on, so they are behind any of these that stands below it.
  bool is_ahead() const { return kind == Kind::unknown && lowest.value() < 0; }
};

// Copies the stored batch. Its DeleteBatch follows.
struct KeepCopy {
  BatchRow row;
  LogPlace place;
};
// The log has acknowledged these copied events once more, or they are about to be sent to it.
struct NotePlace {
  EventIndex first, last;
  LogPlace place;
};
// Deletes the copies that are older than `keep`, and then adds `contact` to the age of the others.
struct AgeCopies {
  Duration contact, keep;
};
// Deletes all copies of the stream, durably.
struct DropCopies {};

// Builds one batch of the earliest copied events within `wanted`, with its producer and sequence. They are consecutive
// and of one origin, and each gets the header edgelog.refill. Committed::refills has the row, which counts no events if
// none is left. Until the stream's next SealRefill, the batch can be read like a stored one.
struct SealRefill {
  BatchRow wanted;
  std::int32_t bytes_max = 0;  // before compression; a single event may be larger
  bool has_survivor =
      false;  // An earlier event is in the log, so `log_start` concerns only those that were ahead of it.
  EventIndex late_before{-1};  // as in Seal
  Offset log_start{0};         // An event whose latest place may be below this is left out, as removed.
  WallMillis deleted_at{-1};   // So is an event from before this time.
  LogPlace place = {};  // If it is pending, the batch's events are noted with it, since its answer may never come.
  // Rule 8: a batch has only timestamps within these two, or all its records get `stamp`, as in Seal.
  WallMillis oldest_allowed{INT64_MIN}, newest_allowed{INT64_MAX}, stamp{-1};
};

struct OnCopies {
  std::string topic;
  std::variant<KeepCopy, NotePlace, AgeCopies, DropCopies, SealRefill> op;
};

}  // namespace edgelog::agent
