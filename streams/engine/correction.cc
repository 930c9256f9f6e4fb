#include "streams/engine/correction.h"

#include <fmt/format.h>

#include "common/text/iso8601.h"
#include "streams/query/reach.h"

namespace edgelog::streams {

Correction::Correction(Evaluator& evaluator, Ranges windows, Millis empty_from, const std::string& directory)
    : evaluator_(evaluator), query_(evaluator.query()), pending_(std::move(windows)), store_(query_, directory) {
  store_.run_empty_from(empty_from);
  // An empty store has nothing to read or to keep, so this cannot fail.
  static_cast<void>(store_.drop_before(pending_.first_from(no_time).value_or(no_time)));
}

void Correction::spare_alarms(const std::string& directory) {
  with_erased_.emplace(query_, directory).run_empty_from(store_.empty_from());
  static_cast<void>(with_erased_->drop_before(pending_.first_from(no_time).value_or(no_time)));  // likewise
}

Status Correction::take_written(const Output& result) {
  if (pending_.overlaps({result.time, result.time + 1})) store_.written().add(result);
  return store_.relieve();
}

// A bad record became a dead letter when it was first read, unless the query has begun in the lake.
Status Correction::take_row(const Event& event, std::size_t source, bool started, bool& usable) {
  const auto row = evaluator_.decode(event, source);
  usable = static_cast<bool>(row);
  if (!row && redo_.has(event.time) && rejected_++ == 0) first_rejection_ = row.error().what;
  if (!row) return Ok{};
  if (histories_) histories_->note_readings(*row);
  if (row->unrelated) return Ok{};
  if (with_erased_) TRY(with_erased_->add(query_.windows.pane_of(event.time), *row, started));
  return store_.add(query_.windows.pane_of(event.time), *row, started);
}

Status Correction::take(const Event& event, std::int64_t origin, Millis now, std::int64_t edited) {
  const bool before_edit = event.offset < edited && event.offset >= origin && event.value;
  const bool has_time = evaluator_.time_fault(event, now).empty();
  const bool started = event.time >= query_.start && event.offset >= origin;
  for (std::size_t i = event.source; i < query_.sources.size(); ++i) {
    const Source& source = query_.sources[i];
    if (source.first_of_topic != event.source) continue;
    const Range reached = windows_reached(query_, source, event.time);
    if (!pending_.overlaps(reached)) continue;
    bool usable = has_time && (started || source.reads_before_start());
    if (usable) TRY(take_row(event, i, started, usable));
    if (!usable && before_edit) unusable_.add({reached.from, reached.to - source.silence});
  }
  if (with_erased_) TRY(with_erased_->relieve());
  return store_.relieve();
}

Status Correction::take_erased(const Event& event, std::int64_t origin, Millis now) {
  if (!with_erased_ || !evaluator_.time_fault(event, now).empty()) return Ok{};
  const bool started = event.time >= query_.start && event.offset >= origin;
  std::string fault;
  TRY(evaluator_.decode_for_all(event, started, fault, [&](const StoredRow& row) -> Status {
    if (!pending_.overlaps(windows_reached(query_, query_.sources[row.source], event.time))) return Ok{};
    return with_erased_->add(query_.windows.pane_of(event.time), row, started);
  }));
  return with_erased_->relieve();
}

void Correction::allow_for(Expiry expiry, bool by_site) {
  histories_.emplace(query_, std::move(expiry));
  if (by_site) late_.emplace().of_all.add(redo_);
}

void Correction::redo(Range windows) {
  redo_ = windows;
  causes_.past.add(windows);
}

std::string Correction::unusable_records() const {
  if (rejected_ == 0) return {};
  return fmt::format("{} older records do not count, since the query cannot use them; the first: {}", rejected_,
                     first_rejection_);
}

void Correction::note(const Event& event, bool is_late, const std::optional<Delivery>& delivery) {
  if (late_ && delivery) histories_->note(site_of_record(event.key), event, *delivery);
  if (!is_late || event.time < 0 || !text::is_calendar_time(event.time)) return;
  for (const Source& source : query_.sources)
    if (const Range reached = windows_reached(query_, source, event.time);
        source.first_of_topic == event.source && pending_.overlaps(reached)) {
      if (late_) late_->add(evaluator_.site_changed_by(event), reached);
      causes_.add(event.is_past, evaluator_.site_changed_by(event), reached);
    }
}

Ranges Correction::finish_reading() {
  unbridged_ = histories_->finish();
  Ranges lost, pending = pending_;
  if (late_)
    for (const Range range : late_->of_all.all())
      lost.add(pending.take(
          {range.from, std::min(range.to, query_.windows.first_from(histories_->expiry().complete_from))}));
  return lost;
}

void Correction::report_doubt(const std::string& site, Range windows, bool is_written) {
  Millis& reported = reported_until_.try_emplace(site, no_time).first->second;
  if (windows.from < reported) return;
  reported = windows.to;
  const std::string reason = fmt::format(
      "the results of {} from {} to {} are in doubt: retention may have deleted records that they need, so {}; for "
      "longer outages, raise the topic's retention.ms",
      site.empty() ? "the windows" : "site " + site, text::format_iso8601(WallMillis{windows.from}),
      text::format_iso8601(WallMillis{windows.to}),
      is_written ? "they rest on the remaining ones" : "earlier results stay, and lack late records");
  evaluator_.outbox().dead_letters.push_back(
      dead_letter_json(query_, {reason, query_.sources.front().topic, -1, -1, site, {}, windows}));
  evaluator_.outbox().doubts.push_back({windows, site});
}

Status Correction::correct_whole(Millis window) {
  if (!late_ || late_->of_all.overlaps({window, window + 1}) || evaluator_.may_start_window(store_, window))
    return evaluator_.correct_window(store_, window, {});
  return evaluator_.correct_window(store_, window, [&](std::string_view key) { return late_->concerns(key, window); });
}

Status Correction::correct_sites(Millis window) {
  const Range own{window, query_.windows.next(window)};
  const bool is_complete = !histories_ || window >= histories_->expiry().complete_from;
  const bool wants_all = !late_ || late_->of_all.overlaps(own);
  if (is_complete && (!unbridged_.contains(window) || !store_.written().has(window))) return correct_whole(window);
  if (is_complete && wants_all) report_doubt("", own, false);
  if (!late_) return Ok{};

  std::map<std::string_view, std::uint32_t> bases;  // of the sites to correct
  for (const auto& [site, windows] : late_->windows)
    if (windows.overlaps(own)) bases[site] = histories_->basis_of(site);
  std::set<std::string_view> with_other_results;
  TRY(store_.written().read(window, [&](std::string_view key, std::uint32_t basis) {
    if (const auto site = bases.find(site_of_result(key)); site != bases.end() && site->second != basis)
      with_other_results.insert(site->first);
  }));
  std::erase_if(bases, [&](const auto& site) {
    const auto plan = histories_->plan_write(site.first, window, with_other_results.contains(site.first),
                                             evaluator_.locality() == Locality::site_plainly);
    if (plan.doubt_until != no_time) report_doubt(std::string(site.first), {window, plan.doubt_until}, plan.writes);
    return !plan.writes;
  });
  if (bases.empty() || store_.next_to_run(window) != window) return Ok{};
  std::vector<Output>& results = evaluator_.outbox().results;
  const std::size_t first = results.size();
  TRY(evaluator_.correct_window(store_, window,
                                [&](std::string_view key) { return bases.contains(site_of_result(key)); }));
  // Only a pass over the whole log knows a site's oldest records.
  for (std::size_t i = first; i < results.size() && !is_complete; ++i)
    results[i].basis = bases.at(site_of_result(results[i].key));
  return Ok{};
}

Ranges Correction::give_up_unusable() {
  Ranges lost;
  for (const Range range : unusable_.all()) lost.add(pending_.take(range));
  return lost;
}

Result<bool> Correction::correct_next() {
  while (const auto window = pending_.first_from(no_time)) {
    Millis next = store_.next_to_run(*window);
    // A window whose records have all expired does not run, but its results may be in doubt.
    if (const Millis written = store_.written().next_from(*window);
        late_ && written < histories_->expiry().complete_from)
      next = std::min(next, written);
    // One whose records have all been taken back loses its results.
    if (const Millis written = store_.written().next_from(std::max(*window, redo_.from)); redo_.has(written))
      next = std::min(next, written);
    if (next != *window) {
      pending_.take({*window, next});
      continue;
    }
    const std::size_t first = evaluator_.outbox().results.size();
    TRY(correct_sites(*window));
    causes_.mark(evaluator_.outbox().results, first, *window);  // S17
    if (with_erased_) {
      TRY(evaluator_.keep_alarms_of(*with_erased_, *window, end_of_time, first));
      TRY(with_erased_->drop_before(query_.windows.next(*window)));
    }
    pending_.take({*window, query_.windows.next(*window)});
    TRY(store_.drop_before(query_.windows.next(*window)));
    return true;
  }
  return false;
}

}  // namespace edgelog::streams
