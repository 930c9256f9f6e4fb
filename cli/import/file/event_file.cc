// The passes over a file.
#include "cli/import/file/event_file.h"

#include <fmt/core.h>

#include <set>

#include "common/config/quantity.h"
#include "common/csv/advice.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"

namespace edgelog::ops::importing {
namespace {

Error with_own_advice(const Error& error) {
  if (!error.what.ends_with(csv::encoding_advice)) return csv::without(csv::bad_rows_advice, error);
  return {error.code,
          csv::without(csv::encoding_advice, error).what + ", or name its --encoding, such as windows-1252"};
}

}  // namespace

Status EventFile::read_bound(const std::string& given, std::string_view flag, std::int64_t& bound) const {
  if (given.empty()) return Ok{};
  const auto time = text::parse_iso8601(given);
  if (!time || (!time->offset_minutes && !zone_))
    return Error{Code::invalid,
                 fmt::format(R"(--{}: expected a time such as 2026-03-01T08:30Z, or with --zone 2026-03-01, got "{}")",
                             flag, given)};
  bound = time->offset_minutes ? time->wall().value() : zone_(time->wall().value()).before_ms;
  return Ok{};
}

Status EventFile::read_time_flags() {
  zone_ = moments_in_zone_or_offset(options_.zone);
  if (!options_.zone.empty() && !zone_)
    return Error{
        Code::invalid,
        fmt::format(R"(--zone: expected a name such as Europe/Amsterdam or UTC, or an offset such as +02:00, got "{}")",
                    options_.zone)};
  TRY(read_bound(options_.from, "from", from_ms_));
  TRY(read_bound(options_.to, "to", to_ms_));
  const std::map<std::string, Dates> orders{{"", Dates::unknown},
                                            {"day-first", Dates::day_first},
                                            {"month-first", Dates::month_first},
                                            {"year-first", Dates::year_first}};
  if (!orders.contains(options_.dates))
    return Error{Code::invalid,
                 fmt::format(R"(--dates: expected day-first, month-first or year-first, got "{}")", options_.dates)};
  times_ = TimeReader(orders.at(options_.dates));
  return Ok{};
}

Status EventFile::read_shift() {
  if (options_.shift.empty()) return Ok{};
  std::string_view amount = options_.shift;
  const bool is_back = amount.starts_with('-');
  text::skip(amount, is_back ? '-' : '+');
  const auto shift = config::parse_duration(amount);
  if (!shift || milliseconds(to_millis(*shift)) != *shift)
    return Error{Code::invalid,
                 fmt::format(R"(--shift: expected a duration such as -1s, -15m, 1h or -1d, got "{}")", options_.shift)};
  shift_ms_ = is_back ? -to_millis(*shift) : to_millis(*shift);
  return Ok{};
}

Status EventFile::read_flags() {
  TRY(read_time_flags());
  TRY(read_shift());
  if (!options_.mean_power.empty() && options_.mean_power != "start" && options_.mean_power != "end")
    return Error{Code::invalid,
                 fmt::format(R"(--mean-power: expected start or end, whichever a row's time marks, got "{}")",
                             options_.mean_power)};
  if (!options_.encoding.empty()) {
    auto named = text::Encoding::named(options_.encoding);
    if (!named) return Error{Code::invalid, "--encoding: " + named.error().what};
    encoding_.emplace(std::move(*named));
  }
  return columns_.read_flags();
}

// Another encoding would cost every row with an accent, so it stops the import.
Status EventFile::note_fault(const Error& error) {
  if (error.code != Code::invalid) return error;
  if (error.what.ends_with(csv::encoding_advice)) return with_own_advice(error);
  ++found_.unusable;
  if (found_.faults.size() < Findings::faults_shown_max) found_.faults.push_back(with_own_advice(error).what);
  return Ok{};
}

Status EventFile::pass(const Take& take, const Progress& progress, std::int64_t rows_max) {
  auto rows = TAKE(open_rows(options_, encoding_ ? &*encoding_ : nullptr));
  rows_ = std::move(rows);
  for (found_ = {}; found_.rows < rows_max; ++found_.rows) {
    const auto got = rows_->next();
    if (got && !*got) break;
    if (const Status taken = got ? take_row(take) : got.error(); !taken) TRY(note_fault(taken.error()));
    if (got && rows_->was_short()) ++found_.short_rows;
    if (progress && found_.rows % 1024 == 0) progress(found_.rows);
  }
  rows_.reset();  // One command may have more files than it can keep open.
  return Ok{};
}

// Returns whether another pass would give the same events. A column that proves no decimal sign takes the one on which
// the other columns agree.
Result<bool> EventFile::settle(bool is_whole) {
  const std::string date = std::exchange(undecided_date_, {});
  if (is_whole && !date.empty() && day_order() == csv::DayOrder::unknown)
    return Error{Code::invalid,
                 date + " does not show which number is the day; add --dates day-first or --dates month-first"};
  bool is_settled = date.empty();
  if (is_whole && !hours_.settle()) is_settled = false;
  std::set<csv::Decimal> signs;
  for (Column* column : columns_.all())
    if (column->field) signs.insert(column->field->numbers().decimal());
  signs.erase(csv::Decimal::unknown);
  for (Column* column : columns_.all()) {
    if (column->field && column->field->take_change()) is_settled = false;
    const std::string number = std::exchange(column->undecided, {});
    if (number.empty()) continue;
    is_settled = false;
    if (!is_whole || column->field->numbers().decimal() != csv::Decimal::unknown) continue;
    const bool has_plain_point = signs.empty() && shape_.has_commas && number[number.find_last_of(".,")] == '.';
    if (signs.size() != 1 && !has_plain_point)
      return Error{Code::invalid, number + " may have decimals or thousands; add --decimal point or --decimal comma"};
    column->field->numbers().decide(has_plain_point ? csv::Decimal::point : *signs.begin());
  }
  return is_settled;
}

Status EventFile::pass_until_settled(const Progress& progress) {
  constexpr std::int64_t first_rows = 2'000;  // They teach most files' ways, which saves a whole pass.
  // It ends, because each column learns each thing only once.
  for (bool is_whole = false;; is_whole = true) {
    TRY(pass({}, progress, is_whole ? INT64_MAX : first_rows));
    const auto is_settled = TAKE(settle(is_whole));
    if (is_whole && is_settled) break;
  }
  if (options_.mean_power.empty()) return Ok{};
  TRY(columns_.check());
  TRY(measure_intervals());
  return pass({}, progress, INT64_MAX);
}

Status EventFile::survey(const Progress& progress) {
  TRY(read_flags());
  std::error_code error;
  modified_ = std::filesystem::last_write_time(options_.path, error);
  if (error && options_.path != "-") return Error{Code::io, fmt::format("open {}: {}", options_.path, error.message())};
  if (!std::filesystem::is_regular_file(options_.path, error))
    return Error{Code::invalid,
                 options_.path + " is no regular file; the command reads its file twice, so save it first"};
  auto rows = open_rows(options_, encoding_ ? &*encoding_ : nullptr);
  auto roles = rows ? find_roles(**rows, options_) : rows.error();
  if (!roles) return with_own_advice(roles.error());
  shape_ = (*rows)->shape();
  roles_ = std::move(*roles);
  TRY(pass_until_settled(progress));
  surveyed_ = std::exchange(found_, {});
  for (auto& [name, device] : surveyed_.devices) {
    device.intervals.finish(zone_, now_ms_);
    device.changes.finish();
    surveyed_.has_changes |= !device.changes.all().empty();
  }
  return columns_.check();
}

Status EventFile::check_small_falls() const {
  for (const auto& [name, device] : surveyed_.devices)
    for (const auto& [quantity, meter] : device.meters)
      if (meter.counter.runs_backwards())
        return Error{
            Code::invalid,
            fmt::format(
                R"({}: {} is a counter, but for "{}" it falls a little in {} of {} rows, as under solar panels. Falls )"
                "are not subtracted, so its use would be too high. Import separate readings for energy taken and "
                "returned, or give --field a name of your own, such as net_wh, which no total counts. If the file has "
                "the use "
                "of each interval, give it the name {}. To import it as it is, add --anyway",
                options_.path, quantity->counter, name, meter.counter.falls(), meter.counter.readings(),
                quantity->interval)};
  return Ok{};
}

Status EventFile::check_negative_amounts() const {
  for (const auto& [name, device] : surveyed_.devices)
    for (const auto& [quantity, meter] : device.meters)
      if (meter.interval.nets_out())
        return Error{
            Code::invalid,
            fmt::format(
                R"({}: {} is an amount, but for "{}" it is negative in {} of {} rows, as under solar panels. Those )"
                "would be subtracted from the others. Import separate amounts for energy taken and returned, or give "
                "--field a name of your own, such as net_wh, which no total counts. To count the balance, add --anyway",
                options_.path, quantity->interval, name, meter.interval.negatives(), meter.interval.readings())};
  return Ok{};
}

Status EventFile::check_counters() const {
  for (const auto& [name, device] : surveyed_.devices)
    for (const auto& [quantity, meter] : device.meters)
      if (const CounterCourse& course = meter.counter;
          course.keeps_falling(device.period.last_ms - device.period.first_ms))
        return Error{
            Code::invalid,
            fmt::format(
                R"({}: {} is a counter, but for "{}" it falls in {} of {} rows. If the file has the use of each interval, give --field the name {} instead. If the meter runs backwards that far, give a name of your own, such as net_wh, which no total counts)",
                options_.path, quantity->counter, name, course.falls(), course.readings(), quantity->interval)};
  return Ok{};
}

// A sheet for the whole year has its future rows already.
Status EventFile::check_usable_rows() const {
  constexpr std::int64_t misfits_min = 10;
  const std::int64_t misfits = surveyed_.unusable - surveyed_.future;
  if (misfits < misfits_min || 10 * misfits < 9 * std::max(surveyed_.rows, surveyed_.events + misfits)) return Ok{};
  return Error{Code::invalid,
               fmt::format("{}: {} of {} rows cannot be used, so the header may be that of another table. Check "
                           "--time and --separator, or remove the lines above the table. To import the usable rows, "
                           "add --anyway",
                           options_.path, misfits, surveyed_.rows)};
}

Status EventFile::read(const Take& take) {
  const auto changed = [this] {
    return Error{Code::io, options_.path + " has changed since it was checked; run the command again on a copy of it"};
  };
  std::error_code error;
  if (std::filesystem::last_write_time(options_.path, error) != modified_) return changed();
  TRY(pass(take, {}, surveyed_.rows));
  if (found_.fingerprint != surveyed_.fingerprint) return changed();
  found_ = {};
  return Ok{};
}

}  // namespace edgelog::ops::importing
