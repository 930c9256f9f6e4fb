#include "cli/import/file/time_columns.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "cli/import/file/names.h"
#include "common/base/hash.h"
#include "common/csv/unit.h"
#include "common/text/readings.h"
#include "common/text/secrets.h"

namespace edgelog::ops::importing {
namespace {

// Adds the first column with one of these names.
bool add_named(const Profiles& all, std::string_view names, std::vector<std::string>& columns) {
  const auto found = std::ranges::find_if(all, [&](const Profile& one) {
    return one.filled > 0 && is_one_of(names, one.name) && std::ranges::count(columns, one.name) == 0;
  });
  if (found != all.end()) columns.push_back(found->name);
  return found != all.end();
}

// A column with the name of a time of day counts even if it cannot be read, or each row would be taken for midnight.
void add_time_of_day(const Profiles& all, std::vector<std::string>& columns) {
  const auto rank = [](const Profile& one) {
    return std::pair(one.kind() == TimeKind::clock && !is_duration_name(one.name), is_time_name(one.name));
  };
  if (const Profile& clock = *std::ranges::max_element(all, {}, rank); rank(clock).first)
    columns.push_back(clock.name);
  else if (add_named(all, " time hour hh hhmm hour_ending zeit uhrzeit stunde tijd uur heure hora ora klo tid ",
                     columns))
    add_named(all, " minute ", columns);
}

TimeForm form_of_first(const Profile& one, bool is_alone) {
  for (const TimeForm form : {TimeForm::period, TimeForm::serial_day, TimeForm::date_and_hour})
    if (one.has(form)) return form;
  return !is_alone && one.kind() == TimeKind::date_and_clock && one.has(TimeForm::midnight) ? TimeForm::midnight
                                                                                            : TimeForm::plain;
}

TimeForm form_of_later(const Profile& one) {
  if (is_one_of(" month day ", one.name)) return TimeForm::month_or_day;
  if (is_one_of(" minute ", one.name)) return TimeForm::minute;
  if (one.has(TimeForm::dotted_clock)) return TimeForm::dotted_clock;
  if (!one.has(TimeForm::clock_digits)) return TimeForm::plain;
  if (one.digits_max <= 2) return TimeForm::hour;
  return one.digits_max <= 4 ? TimeForm::short_clock : TimeForm::clock_digits;
}

// The columns of a time that begins with this one.
std::vector<std::string> time_from(const Profiles& all, const Profile& first) {
  std::vector<std::string> columns{first.name};
  if (first.kind() == TimeKind::date || first.example.size() == 8 || first.has(TimeForm::midnight) ||
      (is_one_of(" date ", first.name) && first.example.find("T00:00:00") != first.example.npos))
    add_time_of_day(all, columns);
  return columns;
}

// How many of the sampled rows differ in these columns, or in those of their device.
std::size_t rows_told_apart(const Profiles& all, std::vector<std::string> columns,
                            const std::vector<std::string>& device) {
  columns.insert(columns.end(), device.begin(), device.end());
  std::vector<std::uint64_t> rows;
  for (const std::string& column : columns) {
    const std::vector<std::uint32_t>& cells = std::ranges::find(all, column, &Profile::name)->cells;
    rows.resize(std::max(rows.size(), cells.size()));
    for (std::size_t i = 0; i < cells.size(); ++i) rows[i] = rows[i] * 1'000'000'007 + cells[i];
  }
  return std::set(rows.begin(), rows.end()).size();
}

bool may_date_rows(const Profile& one) {
  const bool is_time = one.kind() > TimeKind::number || (one.kind() == TimeKind::number && is_time_name(one.name));
  return is_time && !is_duration_name(one.name) && !is_bookkeeping_name(one.name);
}

}  // namespace

void Profile::add(std::size_t row, std::string_view cell) {
  if (cell.empty() || text::stands_for_no_reading("", cell)) return;
  cells.resize(row + 1);
  cells[row] = static_cast<std::uint32_t>(fnv1a(cell));
  has_gpio_pins = has_gpio_pins && text::is_gpio_pin(name, cell);
  if (filled++ == 0) example = cell.substr(0, 40);
  std::string number;
  numbers += csv::NumberColumn().read(csv::split_unit(cell).first, number) != csv::Reading::other;
  ++times.at(static_cast<std::size_t>(time_kind_of(cell)));
  for (std::size_t i = 0; i < forms.size(); ++i) forms.at(i) += has_form(cell, static_cast<TimeForm>(i));
  if (has_form(cell, TimeForm::clock_digits)) digits_max = std::max(digits_max, cell.size());
}

// A spreadsheet leaves the time of day out at midnight.
TimeKind Profile::kind() const {
  if (2 * times.front() > filled || filled == 0) return TimeKind::none;
  if (times.back() > 0) return TimeKind::date_and_clock;
  return static_cast<TimeKind>(std::max_element(times.begin() + 1, times.end()) - times.begin());
}

// Broken rows do not count against a form, but other times do.
bool Profile::has(TimeForm form) const {
  const std::size_t count = forms.at(static_cast<std::size_t>(form));
  return 2 * count > filled && count + times.front() >= filled;
}

// A counter or a card's number may look like seconds since 1970, so under a header these need the name of a time.
std::vector<std::string> guess_time(const Profiles& all) {
  const auto rank = [](const Profile& one) {
    const bool is_named = is_time_name(one.name), is_written = one.kind() > TimeKind::number;
    const bool fits = is_written || (one.kind() == TimeKind::number && (is_named || one.name.starts_with("column_")));
    return std::tuple(fits, is_one_of(" time timestamp event_time ", one.name), is_named,
                      is_named ? one.kind() != TimeKind::date : is_written, one.kind());
  };
  const auto serial = std::ranges::find_if(all, [](const Profile& one) {
    return is_time_name(one.name) && !is_duration_name(one.name) && one.has(TimeForm::serial_day);
  });
  std::vector<std::string> columns;
  if (const Profile& best = *std::ranges::max_element(all, {}, rank); std::get<0>(rank(best))) {
    columns = time_from(all, best);
  } else if (serial != all.end()) {
    columns = {serial->name};
    if (serial->has(TimeForm::clock_digits)) add_time_of_day(all, columns);  // It has whole days.
  } else {
    for (const std::string_view name : {" year ", " month ", " day "})
      if (!add_named(all, name, columns)) return {};
    add_time_of_day(all, columns);
  }
  add_named(all, " am_pm ampm ", columns);
  return columns;
}

Status choose_among_times(const Profiles& all, const std::vector<std::string>& device, std::vector<std::string>& time) {
  if (is_one_of(" time timestamp event_time ", time.front())) return Ok{};
  const std::size_t by_guess = rows_told_apart(all, time, device);
  std::vector<std::string> other;
  std::size_t by_other = 0;
  for (const Profile& one : all) {
    // A column that most rows lack, such as the date of a repair, is not their time.
    const bool is_sparse = 2 * one.filled <= std::ranges::find(all, time.front(), &Profile::name)->filled;
    if (!may_date_rows(one) || is_sparse || std::ranges::count(time, one.name) > 0) continue;
    std::vector<std::string> columns = time_from(all, one);
    add_named(all, " am_pm ampm ", columns);
    const std::size_t count = rows_told_apart(all, columns, device);
    if (count > by_other) std::tie(other, by_other) = std::pair(std::move(columns), count);
  }
  if (by_other >= 2 * by_guess) {
    time = std::move(other);
    return Ok{};
  }
  if (by_other < by_guess || !is_bookkeeping_name(time.front())) return Ok{};
  return Error{Code::invalid,
               fmt::format(R"(both "{}" and "{}" could be the time of a row; choose with --time '{}' or --time '{}')",
                           other.front(), time.front(), fmt::join(other, "' --time '"), fmt::join(time, "' --time '"))};
}

std::vector<TimeForm> forms_of_time(const Profiles& all, const std::vector<std::string>& columns) {
  std::vector<TimeForm> forms;
  bool is_plain = true;
  for (const std::string& column : columns) {
    const Profile& one = *std::ranges::find(all, column, &Profile::name);
    forms.push_back(forms.empty() ? form_of_first(one, columns.size() == 1) : form_of_later(one));
    is_plain = is_plain && forms.back() == TimeForm::plain && (forms.size() == 1 || one.kind() != TimeKind::none);
  }
  if (is_plain) forms.clear();
  return forms;
}

}  // namespace edgelog::ops::importing
