#pragma once
// All that a task stores about one input partition: its committed offset and that offset's metadata. The format is in
// docs/internals/formats.md, "Queries".
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "streams/core/ranges.h"
#include "streams/core/timeline.h"

namespace edgelog::streams {

struct Checkpoint {
  std::int64_t offset = 0;     // the next record to process
  std::int64_t origin = 0;     // where the query started; earlier records never count
  std::int64_t from = 0;       // reading from here restores all open windows
  Millis open = no_time;       // the oldest open window; no_time until one has closed
  std::int64_t closed_at = 0;  // `offset` when `open` last moved
  Millis newest = no_time;     // the newest event time so far
  Millis ahead = 0;            // how far an event time has been ahead of its record's timestamp
  Ranges dirty = {};           // closed windows that have to be computed again
  Timeline timeline = {};
  std::int64_t split = 0;  // 1 if a task of a split query wrote it
  Millis first = no_time;  // with `empty`: the first window that runs although it has no records

  // What the query's file said, so that the next start notices an edit; see kafka/edits.h.
  std::string grid = {}, to = {};  // empty: written before version 0.5
  std::int64_t reads = 0;          // a hash of the keys that decide which records are usable
  std::int64_t edited = 0;         // `offset` when that last changed
  Millis frozen = no_time;         // earlier windows were computed from other topics, or under another name
  std::int64_t timed = 0;    // a hash of what gives this topic's records their time; 0: written before version 0.7
  std::int64_t edition = 0;  // greater than that of each topic that the query no longer reads; 0: written before 0.9
  enum Rules : std::int64_t { unstated, lenient, strict };
  std::int64_t rules = unstated;  // Query::strict; unstated before version 0.10
  std::string zone = {};          // Query::clock_zone(); empty before version 0.11
  // The records that made `dirty` are at this offset or later, and so tell which sites need the correction. -1: all do.
  std::int64_t late_from = -1;
  // The dirty windows in this range are computed for all keys, and their results are no news.
  Millis redo_from = 0, redo_to = 0;
  // Those in this range have lost records, gained replayed ones, or were named by `edgelog recompute`.
  Millis undo_from = 0, undo_to = 0;
  Millis partial = no_time;  // Earlier windows lost records while they were open, so they get no further result.
  Millis began = 0;          // when the query first ran; 0: unknown

  // For imports, and for results that another query has computed again. Both are records of the past.
  std::int64_t imports_from = 0;  // Imports before this offset were skipped, by a version before 0.10.
  std::int64_t past_from = -1;    // the offset of the first record of the past; -1: there was none
  Millis past_arrived = 0;        // and its timestamp
  Millis oldest = no_time;        // No record before that offset is older. no_time: unknown.

  // For what was taken back; see kafka/past_changes.h.
  std::int64_t undone = -1;                 // the next offset of edgelog.undone to take; -1: unknown
  std::int64_t obeyed = 0;                  // The results reflect all entries before this offset.
  Millis stale_from = 0, stale_to = 0;      // Results with these times could not be computed again.
  std::int64_t stale_at = 0;                // where the list ended when that last happened
  Millis joined_until = no_time;            // Earlier windows may have joined a table's row that is now erased.
  std::string tables = {};                  // the topic of each table, or nothing for a file, each followed by a comma
  Millis erased_until = no_time;            // With `alarm`: the open windows before this one have lost erased records.
  Millis unknown_from = 0, unknown_to = 0;  // These windows lack a correction, since their tables are not known.
  std::int64_t replayed = 0;                // the id of the last request of `edgelog replay` that is finished

  // For the queries that read this one's results; see core/chain.h.
  Millis done = no_time, due = no_time, ends = no_time;
  std::int64_t tasks = 0;               // of a split query
  std::string writer = {};              // the query that wrote this partition's newest record, if one did
  std::string doubts = {}, heard = {};  // of the first input only; see core/doubts.h
  std::int64_t home = 0;                // Environment::home of the service that has the query's file

  // For `edgelog lake erase`.
  Millis back = 0;           // how long before its window a record can still put a value into a result
  std::string carried = {};  // the result columns that come from a table or previous(), with commas; * may be any
  std::string origins = {};  // the result columns that carry fields of this topic; see sql/field_origins.h

  // For a recovery that loses results; see core/marks.h. Only the first input has `wrote` and `unmarked`.
  struct Written {
    std::int64_t epoch = 0;  // the partition's leader epoch when the task started
    Millis time = 0;         // of the latest commit that wrote there
    bool operator==(const Written&) const = default;
  };
  std::vector<Written> wrote = {};  // for each result partition
  std::int64_t unmarked = 0;        // 1 if the task may have written results before its first mark
  std::int64_t again = 0;           // the records before this offset have had results already
  Millis again_open = no_time;      // and so have the windows before this one
  std::string backlog = {};  // EPOCH:OFFSET with commas: a lost log may have had results up to there; kafka/lineage.h

  static Checkpoint starting_at(std::int64_t offset) { return {offset, offset, offset}; }
  bool operator==(const Checkpoint&) const = default;
};

std::string write_metadata(const Checkpoint& checkpoint);
// Empty metadata, as Kafka's tools leave it when they reset an offset, starts the query afresh at `offset`.
Result<Checkpoint> read_checkpoint(std::int64_t offset, std::string_view metadata);

}  // namespace edgelog::streams
