// From one row to its events. This runs twice for each row of a file, and allocates nothing for an ordinary one.
#include <fmt/format.h>

#include <algorithm>

#include "cli/import/file/event_file.h"
#include "common/base/hash.h"
#include "common/text/numbers.h"
#include "common/text/wildcard.h"

namespace edgelog::ops::importing {

Error EventFile::refuse(Code code, std::string_view why) const {
  return {code, fmt::format("{}: {}", rows_->place(), why)};
}

// Returns whether --where keeps the row.
Result<bool> EventFile::sort_cells() {
  const auto too_many = [this] {
    return refuse(Code::full, fmt::format("more than {} columns and fields", Columns::columns_max));
  };
  time_cells_.assign(roles_.time.size(), {});
  device_cells_.assign(roles_.device.size(), {});
  values_.clear();
  empty_cells_ = 0;
  std::string_view field;
  std::size_t position = 0, conditions_met = 0;
  for (const Cell& cell : rows_->cells()) {
    Column* const column = columns_.of_cell(position++, cell.name);
    if (!column) return too_many();
    if (column->time_part != SIZE_MAX) time_cells_[column->time_part] = cell.text;
    if (column->device_part != SIZE_MAX) device_cells_[column->device_part] = cell.text;
    if (column->names_field) field = cell.text;
    if (column->field && !cell.text.empty()) values_.emplace_back(column, &cell);
    if (column->field && cell.text.empty()) ++empty_cells_;
    const auto matches = [&cell](const std::string& pattern) { return text::matches_wildcards(pattern, cell.text); };
    if (!column->patterns.empty() && std::ranges::any_of(column->patterns, matches)) ++conditions_met;
  }
  if (conditions_met < columns_.conditions()) return false;
  if (field.empty()) return true;
  Column* const named = columns_.of_named_value(field);
  if (!named) return too_many();
  for (auto& value : values_)
    if (value.first->has_named_value) value.first = named;
  return named->field.has_value();
}

// Nothing unless the row's hour counts from the midnight of a day on which the clocks change.
std::optional<std::int64_t> EventFile::counted_time() {
  const std::vector<TimeForm>& forms = roles_.time_forms;
  const auto form = std::ranges::find(forms, TimeForm::hour);
  // A plain column behind the hour has AM and PM.
  if (form == forms.end() || forms.back() == TimeForm::plain || roles_.is_utc || !zone_) return std::nullopt;
  std::vector<std::string_view> cells = time_cells_;
  const auto hour =
      text::to_number<std::size_t>(std::exchange(cells[static_cast<std::size_t>(form - forms.begin())], "0"));
  const std::string joined = joined_time(cells, forms);
  const std::string_view whole[] = {joined};
  RowTime time;
  if (!hour || times_.read(whole, time) != csv::Reading::good || !time.is_local) return std::nullopt;
  return hours_.take(time.ms, *hour, zone_);
}

Status EventFile::read_time() {
  constexpr std::int64_t lead_ms_max = 240'000;  // Readers search a period only so far back among the timestamps.
  const auto about = [this](Code code, std::string_view why) {
    return refuse(code, fmt::format("\"{:.60}\"{}", fmt::format("{}", fmt::join(time_cells_, " ")), why));
  };
  RowTime time;
  const std::string joined = roles_.time_forms.empty() ? std::string() : joined_time(time_cells_, roles_.time_forms);
  const std::string_view whole[] = {joined};
  csv::Reading reading = roles_.time_forms.empty() ? times_.read(time_cells_, time) : times_.read(whole, time);
  if (const auto counted = counted_time()) {
    time = {*counted, false};
    reading = csv::Reading::good;
    found_.has_local_times = true;
  }
  if (roles_.is_utc) time.is_local = false;
  if (reading == csv::Reading::blank) return refuse(Code::invalid, "it has no time");
  if (reading == csv::Reading::undecided && undecided_date_.empty()) undecided_date_ = about(Code::invalid, "").what;
  if (reading == csv::Reading::opposed)
    return about(Code::corrupt, options_.dates.empty()
                                    ? " has day and month in another order than the rows before it; split the file"
                                    : " contradicts --dates");
  if (reading != csv::Reading::good) return about(Code::invalid, " is no time");
  if (time.is_local && !zone_)
    return about(Code::unsupported,
                 " does not say its time zone; add --zone, such as --zone Europe/Amsterdam or --zone UTC");
  found_.has_local_times = found_.has_local_times || time.is_local;
  local_ms_ = time.ms;
  offset_minutes_ = time.offset_minutes;
  moments_ = time.is_local ? zone_(time.ms) : LocalMoments{time.ms, time.ms};
  moments_ = {moments_.before_ms + shift_ms_, moments_.after_ms + shift_ms_};
  if (moments_.before_ms < 0) return about(Code::invalid, " is before 1970");
  if (moments_.before_ms <= now_ms_ + lead_ms_max) return Ok{};
  ++found_.future;
  return about(Code::invalid, " is in the future");
}

Status EventFile::append_cell(Column& column, const Cell& cell) {
  if (!lengths_ms_.empty() && column.has_amounts())
    column.field->set_hours(static_cast<double>(power_length_ms()) / 3.6e6);
  const csv::Reading reading = column.field->append(cell, members_);
  if (reading == csv::Reading::good && column.quantity) metered_.push_back(&column);
  if (reading == csv::Reading::good && column.is_temperature) has_temperature_ = true;
  if (reading == csv::Reading::other) ++found_.set_aside;
  if (reading == csv::Reading::undecided && column.undecided.empty())
    column.undecided = refuse(Code::invalid, fmt::format(R"(in the column "{}", {})", column.name, cell.text)).what;
  if (reading != csv::Reading::opposed) return Ok{};
  const std::string why =
      fmt::format(R"(in the column "{}", {:.60} has another decimal sign than )", column.name, cell.text);
  if (!options_.decimal.empty()) return refuse(Code::invalid, why + "--decimal says");
  return refuse(Code::corrupt, why + "the rows before it; add --decimal, or --text for a column that has no numbers");
}

void EventFile::note_meters(Findings::Device& device, std::int64_t time_ms, std::string_view value) {
  bool has_interval = false;
  for (const Column* column : metered_) {
    Findings::Meter& meter = device.meters[column->quantity];
    const bool is_counter = column->field->name() == column->quantity->counter;
    (is_counter ? meter.counter : meter.interval)
        .add(time_ms, text::to_number<double>(column->field->last_number()).value_or(0));
    has_interval = has_interval || !is_counter;
    found_.offset_minutes_min = std::min(found_.offset_minutes_min, offset_minutes_);
    found_.offset_minutes_max = std::max(found_.offset_minutes_max, offset_minutes_);
  }
  if (has_interval) device.intervals.add(time_ms, value);
}

// In a list of happenings, such as a door's, the time alone is news.
bool EventFile::is_empty_row() const {
  return values_.empty() && empty_cells_ > 0 && options_.rules == FileRules::present &&
         columns_.constants().find(R"(,"event":)") == std::string::npos;
}

Status EventFile::give_event(const Take& take) {
  constexpr std::size_t device_bytes_max = 256, value_bytes_max = 256 << 10, examples_max = 3;
  std::string& value = members_.fields.append(columns_.constants());
  if (!members_.extra.empty()) value.append(R"(,"extra":{)").append(members_.extra, 1).append(1, '}');
  if (value.empty()) value += ',';
  value[0] = '{';
  value += '}';
  if (value.size() > value_bytes_max) return refuse(Code::invalid, "its event would be larger than 256 KiB");
  auto device = found_.events > 0 && last_device_->first == device_ ? last_device_ : found_.devices.find(device_);
  if (device == found_.devices.end()) {
    if (device_.empty() || device_.size() > device_bytes_max)
      return refuse(Code::invalid,
                    device_.empty() ? "it names no device" : "its device has a name of more than 256 bytes");
    if (found_.devices.size() >= Findings::devices_max)
      return refuse(Code::full,
                    fmt::format("more than {} devices; name the right column with --device", Findings::devices_max));
    device = found_.devices.try_emplace(device_).first;
  }
  last_device_ = device;
  const std::int64_t time_ms =
      device->second.hour.choose(local_ms_, moments_) - (options_.mean_power == "end" ? power_length_ms() : 0);
  device->second.period.add(time_ms);
  found_.period.add(time_ms);
  if (!take) note_meters(device->second, time_ms, value);
  if (!take && (roles_.is_named_by_file || roles_.wide || !metered_.empty()))
    device->second.changes.add(time_ms, value, found_.devices.size());
  device->second.has_temperature |= has_temperature_;
  ++found_.events;
  if (moments_.before_ms != moments_.after_ms) ++found_.clock_changes;
  found_.event_bytes_max = std::max(found_.event_bytes_max, device_.size() + value.size());
  found_.readings = fnv1a(value, fnv1a("\n", found_.readings ^ static_cast<std::uint64_t>(time_ms)));
  found_.fingerprint = fnv1a(device_, fnv1a("\n", found_.fingerprint) ^ found_.readings);
  if (found_.examples.size() < examples_max) found_.examples.push_back({device_, time_ms, value});
  Status taken = take ? take({device_, time_ms, value}) : Ok{};
  if (!taken && taken.error().code == Code::invalid)
    return Error{Code::io, taken.error().what};  // The row is not to blame.
  return taken;
}

Status EventFile::take_row(const Take& take) {
  const auto is_wanted = TAKE(sort_cells());
  if (is_wanted) TRY(read_time());
  if (!is_wanted || moments_.before_ms < from_ms_ || moments_.before_ms >= to_ms_) {
    ++found_.left_out;
    return Ok{};
  }
  if (is_empty_row()) {
    ++found_.empty;
    return Ok{};
  }
  const auto add_part = [this](std::string_view part) {
    if (!part.empty()) (device_.empty() ? device_ : device_ += '/').append(part);
  };
  const auto give = [&](auto values, std::string_view meter) -> Status {
    device_ = roles_.name;
    for (const std::string_view part : device_cells_) add_part(part);
    add_part(meter);
    members_.fields.clear();
    members_.extra.clear();
    metered_.clear();
    has_temperature_ = false;
    for (const auto& [column, cell] : values) TRY(append_cell(*column, *cell));
    return give_event(take);
  };
  if (!roles_.wide) return give(std::span(values_), "");
  for (const auto& value : values_)
    if (const Status given = give(std::span(&value, 1), value.first->name); !given) TRY(note_fault(given.error()));
  return Ok{};
}

}  // namespace edgelog::ops::importing
