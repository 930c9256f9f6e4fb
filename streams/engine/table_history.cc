#include "streams/engine/table_history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/json/reader.h"
#include "common/json/writer.h"

namespace edgelog::streams {
namespace {

constexpr Range all_time{no_time, end_of_time};
constexpr Millis timestamp_max = Millis{1} << 45;  // in the year 3084; a producer may send any

std::string list_of_columns(const std::vector<std::string>& columns) {
  std::vector<std::string> names;
  std::ranges::transform(columns, std::back_inserter(names), json::quoted);
  return fmt::format("[{}]", fmt::join(names, ","));
}

bool has_columns(const std::string& list, const std::vector<std::string>& wanted) {
  json::Reader reader;
  std::vector<json::Value> names;
  const auto has = [&](const std::string& name) { return std::ranges::count(names, name, &json::Value::text) > 0; };
  return reader.read_array(list, names) && std::ranges::all_of(wanted, has) && names[0].text == wanted[0];
}

}  // namespace

Status TableHistory::expect_change(std::string_view key, Millis timestamp) {
  TRY(show_present());
  const auto window_of = [this](Millis time) {
    return windows_.first_containing(std::clamp<Millis>(time, 0, timestamp_max));
  };
  const auto [touch, is_first] = touched_.try_emplace(table_.prefix_of(key));
  if (!is_first && window_of(touch->second.timestamp) < window_of(timestamp)) {
    auto rows = TAKE(table_.rows(key));
    passed_.push_back({touch->second, std::move(rows)});
  }
  touch->second = {std::string(key), timestamp};
  return Ok{};
}

Status TableHistory::note_erased(std::string_view key, std::int64_t entry) {
  const auto rows = TAKE(table_.rows(key));
  for (const auto& [row, count] : rows) erased_.emplace(entry, row);
  return Ok{};
}

void TableHistory::forget_erased(std::int64_t first_entry) {
  for (const auto& [entry, row] : std::exchange(erased_, {}))
    if (entry >= first_entry) rows_.set(row, all_time, 0);
}

// A table's first version also covers all earlier time.
Millis TableHistory::first_time_of(Millis change, Millis open) const {
  return columns_.all().empty() ? no_time : time_of(std::max(windows_.first_containing(change), open));
}

Millis TableHistory::time_of_change(const std::string& row, Millis open, Millis now) const {
  Millis time = now;
  if (const auto next = touched_.upper_bound(row); next != touched_.begin() && row.starts_with(std::prev(next)->first))
    time = std::clamp<Millis>(std::prev(next)->second.timestamp, 0, now);
  return first_time_of(time, open);
}

void TableHistory::follow_passed(Millis open, Millis now) {
  for (auto& [touch, rows] : std::exchange(passed_, {})) {
    const Range period{first_time_of(std::clamp<Millis>(touch.timestamp, 0, now), open), end_of_time};
    for (const auto& [row, count] : rows_.differences(std::move(rows), table_.prefix_of(touch.key)))
      rows_.set(row, period, count);
  }
}

Status TableHistory::follow_rows(std::optional<std::string_view> key, Millis open, Millis now) {
  auto rows = TAKE(table_.rows(key));
  for (const auto& [row, count] : rows_.differences(std::move(rows), key ? table_.prefix_of(*key) : ""))
    rows_.set(row, {time_of_change(row, open, now), end_of_time}, count);
  return Ok{};
}

// With other columns, each window that is still to be computed needs the rows that have them.
Status TableHistory::follow_table(Millis open, Millis now) {
  loads_ = table_.loads();
  shown_ = RowVersions::present;
  TRY(follow_rows(std::nullopt, open, now));
  const RowVersions::Counts other = columns_.differences({{list_of_columns(table_.used_columns()), 1}}, "");
  const Range unclosed{time_of(open), end_of_time};
  if (other.empty()) return Ok{};
  for (const auto& [list, count] : other) columns_.set(list, unclosed, count);
  for (RowVersions* const versions : {&columns_, &rows_}) versions->backdate("", unclosed);
  return Ok{};
}

Status TableHistory::follow(Millis open, Millis now) {
  follow_passed(open, now);
  if (loads_ != table_.loads())
    TRY(follow_table(open, now));
  else
    for (const auto& [prefix, touch] : touched_) TRY(follow_rows(touch.key, open, now));
  touched_.clear();
  if (rows_.bytes() <= query_.memory) return Ok{};
  return query_.out_of_memory("the versions of a lookup table", "use a smaller table, or fewer of its columns");
}

// A key may get another row, so its present one goes first.
Status TableHistory::move_to(Millis time) {
  if (time == shown_) return Ok{};
  auto changes = rows_.changes(std::exchange(shown_, time), time);
  std::erase_if(changes, [&](const auto& change) {
    return std::ranges::any_of(backdated_, [&](const std::string& prefix) { return change.first.starts_with(prefix); });
  });
  for (const bool removes : {true, false})
    for (const auto& [row, count] : changes)
      if ((count < 0) == removes) TRY(table_.change(row, count));
  return Ok{};
}

Status TableHistory::show(Millis window, const Prefixes& backdated) {
  if (backdated != backdated_) {
    TRY(show_present());
    backdated_ = backdated;
  }
  return move_to(windows_.end_of(window) - 1);
}

Ranges TableHistory::unknown_windows() const {
  const auto window_at = [&](Millis time) {
    return time == no_time || time == end_of_time ? time : windows_.first_containing(time);
  };
  Ranges unknown;
  unknown.add(all_time);
  for (const auto& [key, stay] : columns_.all())
    if (has_columns(key.first, table_.used_columns())) unknown.take({window_at(key.second), window_at(stay.until)});
  return unknown;
}

Status TableHistory::backdate(Range windows, const Prefixes& backdated) {
  TRY(show_present());
  const Range period{time_of(windows.from), windows.to == end_of_time ? end_of_time : time_of(windows.to)};
  for (const std::string& prefix : backdated) {
    rows_.backdate(prefix, period);
    if (prefix.empty()) columns_.backdate("", period);
  }
  return Ok{};
}

Status TableHistory::drop_before(Millis window) {
  TRY(show_present());
  const Range dropped{no_time, rows_.drop_until(time_of(window))};
  for (const auto& [list, count] : columns_.rows_with("")) columns_.set(list, dropped, 0);
  return Ok{};
}

}  // namespace edgelog::streams
