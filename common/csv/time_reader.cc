#include "common/csv/time_reader.h"

#include <fmt/format.h>

#include <array>

#include "common/csv/spelling.h"
#include "common/csv/written_time.h"
#include "common/text/numbers.h"

namespace edgelog::csv {
namespace {

// The length tells the unit, from 1973 to 2286. 20240301 and 20240301120000 have none of these lengths, and
// 202403011200 and 2024030112 would be 1976 and 2034, so the shorter form of each unit begins in 1992.
std::optional<std::int64_t> time_in_digits(std::string_view cell) {
  std::size_t digits = 0;
  while (digits < cell.size() && text::is_digit(cell[digits])) ++digits;
  if (digits < 9 || digits > 19 || digits % 3 == 2 || cell[0] < (digits % 3 == 0 ? '7' : '1')) return std::nullopt;
  std::string_view fraction = cell.substr(digits);
  if (fraction.starts_with('.') || fraction.starts_with(',')) fraction.remove_prefix(1);
  if (fraction.find_first_not_of("0123456789") != fraction.npos) return std::nullopt;
  auto ms = text::number_in<std::int64_t>(cell.substr(0, 12 + digits % 3));
  for (std::size_t i = 0; digits < 12 && i < 3; ++i) ms = ms * 10 + (i < fraction.size() ? fraction[i] - '0' : 0);
  return ms;
}

// Meters and terminals write 20240301, 202403011200 and 20240301T120000Z. Returns nothing for any other cell.
std::string with_separators(std::string_view cell) {
  if (!cell.starts_with("20")) return {};
  std::string time(cell);
  if (time.size() > 8 && (time[8] == 'T' || time[8] == ' ')) time.erase(8, 1);
  const std::size_t digits = std::min(time.find_first_not_of("0123456789"), time.size());
  if (digits != 8 && digits != 12 && digits != 14) return {};
  for (std::size_t at = digits - 2; at >= 4; at -= 2) time.insert(at, 1, at > 8 ? ':' : at == 8 ? ' ' : '-');
  return text::parse_iso8601(time) ? time : std::string();
}

// These would be misread as they stand: 08:00-09:00 has no UTC offset, and 12/30/1899 8:30 has no date.
bool misleads(std::string_view cell) {
  return cell.find(':') <= 2 ? has_form(cell, TimeForm::period) : cell.substr(0, 10).find("1899") != cell.npos;
}

// Left to itself, the reader takes dots for day.month.year, and two digits at the front for no year.
std::string spelled_in_order(std::string_view cell, Dates told) {
  std::string spelled(cell);
  const auto written = read_written_time(cell);
  if (!written || !written->date || !written->date->either_order) return spelled;
  if (told == Dates::year_first) return written->date->short_year ? (cell < "69" ? "20" : "19") + spelled : "?";
  for (std::size_t i = 0, at = 0; i < 2 && written->date->dots && (at = spelled.find('.')) != spelled.npos; ++i)
    spelled[at] = '/';
  return spelled;
}

}  // namespace

TimeReader::TimeReader(Dates told) : told_(told) {
  if (told == Dates::day_first) column_.decide(DayOrder::day_first);
  if (told == Dates::month_first) column_.decide(DayOrder::month_first);
}

TimeKind time_kind_of(std::string_view cell) {
  if (time_in_digits(cell) || !with_separators(cell).empty()) return TimeKind::number;
  auto written = read_written_time(cell);
  if (cell.size() > 6 && (!written || misleads(cell))) written = read_written_time(respelled_time(cell));
  if (!written || (written->date && (written->date->date.year < 1900 || written->date->date.year > 2999)))
    return TimeKind::none;
  if (!written->date) return TimeKind::clock;
  if (!text::exists(written->date->date) && !text::exists(written->date->month_first())) return TimeKind::none;
  return written->clock ? TimeKind::date_and_clock : TimeKind::date;
}

Reading TimeReader::read_written(std::string_view cell, Moment& moment) {
  std::string respelled;
  if (told_ == Dates::month_first || told_ == Dates::year_first) cell = respelled = spelled_in_order(cell, told_);
  const Reading reading = column_.read(cell, moment);
  if (reading != Reading::other) return reading;
  if (const std::string spelled = with_separators(cell); !spelled.empty()) return column_.read(spelled, moment);
  const auto written = read_written_time(cell);
  if (!written) return reading;
  if (written->date && written->date->short_year && written->date->either_order && !written->date->dots &&
      order() == DayOrder::unknown)
    return Reading::undecided;
  if (!written->clock || written->clock->hour != 24) return reading;
  // Meters end their day at 24:00.
  const Reading of_day = column_.read(std::string(cell).replace(cell.find(':') - 2, 2, 2, '0'), moment);
  moment.second = 86'400;
  return of_day;
}

Reading TimeReader::read(std::span<const std::string_view> cells, RowTime& time) {
  if (cells.size() == 1) {
    if (const auto ms = time_in_digits(cells[0])) {
      time = {*ms, false};
      return Reading::good;
    }
    if (const auto iso = text::parse_iso8601(cells[0])) {
      time = {iso->wall().value(), !iso->offset_minutes, iso->offset_minutes.value_or(0)};
      return Reading::good;
    }
  }
  Moment whole;
  for (const std::string_view cell : cells) {
    Moment part;
    Reading reading = misleads(cell) ? Reading::other : read_written(cell, part);
    if (reading == Reading::other) reading = read_written(respelled_time(cell), part);
    if (reading != Reading::good) return reading;
    whole.join(part);
  }
  if (!whole.day) return Reading::other;
  time = {whole.wall()->value(), !whole.offset_minutes, whole.offset_minutes.value_or(0)};
  return Reading::good;
}

std::string plain_time(std::string_view cell) {
  if (const auto ms = time_in_digits(cell)) {
    const std::string fraction = *ms % 1000 == 0 ? "" : fmt::format("{:03}", *ms % 1000);
    return write_moment({*ms / 86'400'000, *ms / 1000 % 86'400, fraction, 0}, TimeFormat::iso8601);
  }
  if (std::string spelled = with_separators(cell); !spelled.empty()) return spelled;
  constexpr std::array serial_day{TimeForm::serial_day};
  if (has_form(cell, TimeForm::serial_day)) return joined_time({&cell, 1}, serial_day);
  if (time_kind_of(cell) == TimeKind::none || (read_written_time(cell) && !misleads(cell))) return std::string(cell);
  return respelled_time(cell);
}

std::optional<std::int64_t> instant_in(std::string_view cell) {
  RowTime time;
  if (TimeReader(Dates::unknown).read({&cell, 1}, time) != Reading::good || time.is_local) return std::nullopt;
  return time.ms;
}

}  // namespace edgelog::csv
