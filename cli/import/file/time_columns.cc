#include "cli/import/file/time_columns.h"

#include <algorithm>

#include "cli/import/file/names.h"
#include "common/text/readings.h"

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

}  // namespace

void Profile::add(std::string_view cell) {
  if (cell.empty() || text::stands_for_no_reading("", cell)) return;
  if (filled++ == 0) example = cell.substr(0, 40);
  std::string number;
  numbers += csv::NumberColumn().read(split_unit(cell).first, number) != csv::Reading::other;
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
    columns = {best.name};
    if (best.kind() == TimeKind::date || best.example.size() == 8 || best.has(TimeForm::midnight) ||
        (is_one_of(" date ", best.name) && best.example.find("T00:00:00") != best.example.npos))
      add_time_of_day(all, columns);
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
