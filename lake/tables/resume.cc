#include "lake/tables/resume.h"

#include <algorithm>

#include "common/refill/lost_reads.h"

namespace edgelog::lake {
namespace {

std::string lost_reads_after(const Position& stored, const LogFacts& log) {
  refill::LostReads lost(stored.lost_reads);
  lost.add({stored.epoch, log.epoch, log.fork, stored.next});
  return lost.text();
}

}  // namespace

Resumption resume(std::optional<Position> stored, const LogFacts& log) {
  if (!stored) return {Resumption::goes_on, {.next = log.first, .epoch = log.epoch}};
  Resumption next{Resumption::goes_on, *stored};
  if (log.fork >= 0 && std::min(log.fork, stored->next) > log.end) return {Resumption::waits, *stored};
  // A broker whose directory was only moved also reports a fork, but it still has the last record.
  const bool intact = log.same_record == true && stored->last >= log.fork && stored->next <= log.end;
  if (log.fork >= 0 && log.fork < stored->next && !intact)
    next = {Resumption::restored, {.next = log.fork}};
  else if (stored->next > log.end || log.same_record == false)
    return {Resumption::replaced, *stored};
  if (log.fork >= next.position.next) next.position.lost_reads = lost_reads_after(*stored, log);
  next.position.epoch = log.epoch;
  next.missing = std::max<std::int64_t>(0, log.first - next.position.next);
  next.position.next += next.missing;
  return next;
}

}  // namespace edgelog::lake
