// The part of Corrector that decides which windows a pass takes, and where it finds their records.
#include <fmt/format.h>

#include <algorithm>

#include "streams/kafka/corrector.h"
#include "streams/query/reach.h"

namespace edgelog::streams {

// Years take many passes, so a site's late records get a turn between them.
Millis Corrector::choose_first() {
  const Range redo = engine_.redo();
  const Millis later = engine_.dirty().first_from(redo.to).value_or(end_of_time);
  const Millis first = was_redo_ && later < engine_.kept_from() ? later : *engine_.dirty().first_from(no_time);
  was_redo_ = redo.has(first);
  return first;
}

// A query that has begun in the lake has not seen the log's records, so it cannot tell which of them are deleted.
Result<Millis> Corrector::choose_sources(Millis first) {
  tables_.reset();
  is_whole_ = false;
  const auto log_from = TAKE(retention_.complete_from(engine_, Duration{}));
  if (first >= log_from && !engine_.redo().has(first)) return end_of_time;
  if (const Millis before = retention_.untouched_before(engine_, nullptr); first < before) {
    is_whole_ = true;
    return before;
  }
  auto tables = TAKE(lake_.open(retention_.shortened_topics(), first, Lake::Prefer::lake));
  if (!tables) return end_of_time;
  const Millis lake_from = query_.windows.first_from(retention_.complete_from(engine_, *tables));
  const Millis whole_until = first >= lake_from ? end_of_time : retention_.untouched_before(engine_, tables.get());
  if (first >= whole_until) return lake_from;
  tables_ = std::move(tables);
  is_whole_ = true;
  return std::min(whole_until, tables_->end_of_pass(first));
}

// The lake may be ahead of the task, so with it the log is read to its end.
Status Corrector::choose_offsets(bool by_site, Millis ahead) {
  const auto complete_from = TAKE(retention_.complete_from(engine_, Duration{}));
  const Millis first = *correction_->pending().first_from(no_time);
  reads_all_ = by_site && !is_whole_ && first < complete_from;
  const auto from = reads_all_ ? offsets_from(*reader_, task_.inputs, no_time)
                               : offsets_needed(*reader_, query_, task_.inputs, first, ahead);
  const auto ends = tables_ ? offsets_from(*reader_, task_.inputs, end_of_time) : until_;
  TRY(from);
  TRY(ends);
  for (auto& [place, input] : inputs_) {
    std::int64_t& offset = from_[place] = from->at(place);
    // If retention has passed the cut, the scan fails, and the next one has a newer version of the table.
    if (tables_ && tables_->has(place.topic)) offset = input.cut = tables_->cut(place);
    if (correction_->spares_alarms()) offset = std::min(offset, from->at(place));  // Only the log has erased records.
    if (margin_before(query_, place.topic) + query_.silence == 0) offset = std::max(offset, input.origin);
    until_[place] = ends->at(place);
  }
  return Ok{};
}

Status Corrector::give_up_deleted(bool by_site) {
  auto expiry = TAKE(retention_.expiry(engine_));
  report_expired_results(expiry.results_from);
  const Millis results_from = expiry.results_from;
  if (is_whole_) expiry = {expiry.fixed_until, expiry.fixed_until};
  const Millis from = query_.windows.first_from(reads_all_ ? expiry.fixed_until : expiry.complete_from);
  report_lost(correction_->give_up({no_time, from}), lost_to_retention);
  const Ranges holes = tables_ ? tables_->windows_with_holes() : Ranges();
  for (const Range hole : holes.all())
    report_lost(correction_->give_up(hole), "the lake lacks a part of their records, so they are not computed");
  if (versions_ != nullptr) give_up_unknown(results_from);
  correction_->allow_for(std::move(expiry), by_site);
  return Ok{};
}

// `edgelog recompute` cannot help a window whose results have expired.
void Corrector::give_up_unknown(Millis results_from) {
  const Ranges unknown = versions_->unknown_windows();
  for (const Range range : unknown.all()) {
    report_lost(correction_->give_up({range.from, std::min(range.to, results_from)}),
                "the rows that their lookup tables had are not known");
    versions_->note_uncorrected(correction_->give_up(range));
  }
}

// To retract a result, a correction has to find it.
void Corrector::report_expired_results(Millis results_from) {
  Ranges pending = correction_->pending();
  report_lost(pending.take({engine_.redo().from, std::min(engine_.redo().to, results_from)}),
              fmt::format("topic {} has deleted their earlier results, so one that no longer holds is not retracted; "
                          "delete such rows in the tables of its sinks",
                          query_.to));
}

}  // namespace edgelog::streams
