#include "streams/engine/window_store.h"

#include <algorithm>
#include <utility>

namespace edgelog::streams {

WindowStore::WindowStore(const Query& query, const std::string& directory)
    : query_(query), scratch_(directory, query.scratch), sessions_(query) {
  for (std::size_t source = 0; source < query.sources.size(); ++source) views_.emplace_back(query, source);
  scratch_.measure_capacity();
}

Status WindowStore::add(Millis pane, const StoredRow& row, bool started) {
  if (started && pane >= first_window_ && std::exchange(last_pane_, pane) != pane) panes_.insert(pane);
  if (query_.session && !query_.sources[row.source].around) return sessions_.add(row);
  if (started) return views_[row.source].add(pane, row);
  StoredRow earlier = row;
  earlier.before_start = true;
  return views_[row.source].add(pane, earlier);
}

Status WindowStore::read(Millis window, Millis known_until, const TakeRow& take, const FindReplacements& find) {
  if (query_.session) TRY(sessions_.read(window, take));
  for (View& view : views_) TRY(view.read(window, known_until, find, take));
  return Ok{};
}

Millis WindowStore::next_with_rows(Millis from) const {
  const auto pane = panes_.lower_bound(from);
  return pane == panes_.end() ? end_of_time : std::max(from, query_.windows.first_containing(*pane));
}

Millis WindowStore::next_to_run(Millis from) const {
  return std::min(next_with_rows(from), std::max(from, empty_from_));
}

Status WindowStore::drop_before(Millis window) {
  if (half_full()) scratch_.measure_capacity();  // The disk may have room again, and no spill may come to tell.
  if (window <= first_window_) return Ok{};
  first_window_ = window;
  panes_.erase(panes_.begin(), panes_.lower_bound(window));
  sessions_.drop_before(window);
  written_.drop_before(window);
  for (View& view : views_) TRY(view.drop_before(window));
  return Ok{};
}

std::size_t WindowStore::resident_bytes() const {
  std::size_t bytes = written_.resident_bytes();
  for (const View& view : views_) bytes += view.resident_bytes();
  return bytes;
}

bool WindowStore::crowded() const { return resident_bytes() > query_.resident_bytes_max() || sessions_.crowded(); }

Status WindowStore::relieve() {
  if (sessions_.crowded()) TRY(sessions_.spill(scratch_));
  if (resident_bytes() <= query_.resident_bytes_max()) return Ok{};
  for (View& view : views_) TRY(view.spill(scratch_));
  return written_.spill(scratch_);
}

std::size_t WindowStore::overhead_bytes() const {
  std::size_t overhead = sessions_.overhead_bytes();
  for (const View& view : views_) overhead += view.overhead_bytes();
  return overhead;
}

// A spill moves all rows at once, so they must fit either into memory or into the scratch files.
std::size_t WindowStore::room_bytes() const { return std::max(scratch_.capacity(), query_.resident_bytes_max()); }

bool WindowStore::piling_up() const {
  return scratch_.bytes() > scratch_.capacity() / 32 || overhead_bytes() > query_.memory / 8 || half_full();
}

bool WindowStore::half_full() const {
  const std::size_t bytes = scratch_.bytes() + resident_bytes() + sessions_.resident_bytes();
  return bytes > room_bytes() / 2 || overhead_bytes() > query_.memory / 2;
}

std::uint64_t WindowStore::steps_in_doubt() const {
  std::uint64_t steps = 0;
  for (const View& view : views_) steps += view.steps_in_doubt();
  return steps;
}

std::size_t WindowStore::rows() const {
  std::size_t rows = sessions_.rows();
  for (const View& view : views_) rows += view.rows();
  return rows;
}

}  // namespace edgelog::streams
