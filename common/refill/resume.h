#pragma once
// Decides where a reader continues in a partition that retention may have cut, a restore taken back, or a person
// replaced. The reader gathers the facts. If a look-up fails, it has none, and tries again. Pure.
#include <algorithm>
#include <cstdint>
#include <optional>

namespace edgelog::refill {

struct ReadSoFar {
  std::int64_t next = 0, last = -1;  // `last` is the offset of the last record that was read, or -1.
};

struct LogFacts {
  std::int64_t first = 0, end = INT64_MAX;
  std::int64_t epoch = -1;
  std::int64_t fork = -1;                // Where the log has left the epoch of the reader's position, or -1.
  std::optional<bool> same_record = {};  // Whether the reader's last record is unchanged; nothing if it is gone.
};

struct Resumption {
  enum Kind : unsigned char {
    goes_on,
    restored,  // The log has lost records that were read, so the reader goes back to the fork.
    waits,     // The log ends before the fork, as while a transaction is open since the restore.
    replaced,  // This is another topic or log. `next` is its start, for a reader that may begin again by itself.
  };
  Kind kind = goes_on;
  std::int64_t next = 0, missing = 0;  // Retention took `missing` offsets before they were read.
  bool meets_fork = false;             // The reader is not beyond the fork, and notes it in its LostReads.
};

constexpr Resumption resume(ReadSoFar read, const LogFacts& log) {
  if (std::min(log.fork, read.next) > log.end) return {Resumption::waits, read.next};
  // A broker whose directory was only moved also reports a fork, but it still has the last record.
  const bool is_intact = log.same_record == true && read.last >= log.fork && read.next <= log.end;
  const bool is_restored = log.fork >= 0 && log.fork < read.next && !is_intact;
  if (!is_restored && (read.next > log.end || log.same_record == false)) return {Resumption::replaced, log.first};
  const std::int64_t from = is_restored ? log.fork : read.next, next = std::max(from, log.first);
  return {is_restored ? Resumption::restored : Resumption::goes_on, next, next - from, log.fork >= from};
}

}  // namespace edgelog::refill
