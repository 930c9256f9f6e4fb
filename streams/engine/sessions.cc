#include "streams/engine/sessions.h"

#include <algorithm>

namespace edgelog::streams {
namespace {

constexpr std::size_t run_bytes = 288, run_extent_bytes = 32;

std::size_t overhead_of_run(std::string_view group) { return run_bytes + 2 * group.size(); }

}  // namespace

// Joins a new run of this one time with its neighbours, of which at most two are within reach. The result is not in
// `by_end_`.
Sessions::Run& Sessions::run_for(std::string_view group, Millis time) {
  const SessionSpec& spec = query_.session;
  const Millis earliest_end = std::max(time - spec.gap, spec.cut.pane_of(time));
  const Millis latest_start = std::min(time + spec.gap, spec.cut.next(time) - 1);
  const auto after = runs_.upper_bound({std::string(group), latest_start});
  const auto within_reach = [&](Runs::iterator run) {
    return run->second.group == group && run->second.end >= earliest_end;
  };
  auto first = after;
  while (first != runs_.begin() && within_reach(std::prev(first))) {
    --first;
    by_end_.erase({first->second.end, &first->second});
  }
  if (first == after || time < first->second.start) {
    first = runs_.try_emplace(first, {std::string(group), time}, Run{std::string(group), time, time});
    overhead_ += overhead_of_run(group);
  }
  Run& run = first->second;
  run.end = std::max(run.end, time);
  for (auto other = std::next(first); other != after; other = runs_.erase(other)) {
    run.end = other->second.end;
    run.bucket.absorb(other->second.bucket);
    run.rows += other->second.rows;
    run.has_retraction |= other->second.has_retraction;
    overhead_ -= overhead_of_run(group);
  }
  return run;
}

Status Sessions::add(const StoredRow& row) {
  Run& run = run_for(row.group(query_), row.time());
  by_end_.emplace(run.end, &run);
  resident_ -= run.bucket.tail.size();
  row.pack_into(run.bucket.tail);
  resident_ += run.bucket.tail.size();
  run.has_retraction |= row.revision.retracted;
  if (run.has_retraction) longest_with_retraction_ = std::max(longest_with_retraction_, run.end - run.start);
  ++run.rows;
  ++rows_;
  if (overhead_ <= query_.memory) return Ok{};
  return query_.out_of_memory("the sessions since the last cut", "shorten `cut`, or set split = true");
}

Status Sessions::read(Millis window, const TakeRow& take) const {
  const Millis end = query_.windows.end_of(window);
  // After retractions, a run that ends later may have a session that ends here. A correction keeps its time.
  const Millis last_end = std::min(end + longest_with_retraction_, query_.session.cut.first_from(end));
  RowSorter sorter(query_);
  for (auto entry = by_end_.lower_bound({window, nullptr}); entry != by_end_.end() && entry->first < last_end;
       ++entry) {
    const Run& run = *entry->second;
    if (run.end >= end && (!run.has_retraction || run.start >= end)) continue;
    TRY(run.bucket.read([&](std::string_view& rest) { return sorter.add(StoredRow::unpack_from(rest)); }));
    TRY(sorter.drain([&](std::span<const StoredRow> rows) { return pass_on(rows, window, take); }));
  }
  return Ok{};
}

// Takes the sorted rows of one run.
Status Sessions::pass_on(std::span<const StoredRow> rows, Millis window, const TakeRow& take) const {
  const auto pause = [&](const StoredRow& a, const StoredRow& b) { return b.time() - a.time() > query_.session.gap; };
  std::string cells;
  while (!rows.empty()) {
    const auto before_pause = static_cast<std::size_t>(std::ranges::adjacent_find(rows, pause) - rows.begin());
    const auto session = rows.first(std::min(before_pause + 1, rows.size()));
    rows = rows.subspan(session.size());
    if (query_.windows.pane_of(session.back().time()) != window) continue;
    for (const StoredRow& stored : session) {
      add_cell(cells = stored.row.cells, session.front().time());
      add_cell(cells, session.back().time());
      Row row = stored.row;
      row.cells = cells;
      TRY(take(stored.source, row));
    }
  }
  return Ok{};
}

void Sessions::drop_before(Millis window) {
  if (by_end_.empty()) return;
  const Millis cut = query_.session.cut.pane_of(window);
  for (auto entry = by_end_.begin(); entry != by_end_.end() && entry->first < cut; entry = by_end_.erase(entry)) {
    const Run& run = *entry->second;
    rows_ -= run.rows;
    resident_ -= run.bucket.tail.size();
    overhead_ -= overhead_of_run(run.group) + (run.bucket.chunks() - 1) * run_extent_bytes;
    runs_.erase({run.group, run.start});
  }
}

// With many sessions, an early spill would cost more memory for extents than it frees.
bool Sessions::crowded() const {
  return resident_ > std::clamp(runs_.size() * 1'024, query_.resident_bytes_max(), query_.memory / 8);
}

Status Sessions::spill(Scratch& scratch) {
  for (auto& [place, run] : runs_) {
    if (!run.bucket.tail.empty()) overhead_ += run_extent_bytes;
    TRY(scratch.spill(run.bucket));
  }
  resident_ = 0;
  return Ok{};
}

}  // namespace edgelog::streams
