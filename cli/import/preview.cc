#include "cli/import/preview.h"

#include <fmt/format.h>

#include "ops/adapters/terminal.h"
#include "ops/adapters/zones.h"
#include "ops/model/format.h"

namespace edgelog::ops::importing {
namespace {

std::string moment_text(std::int64_t ms, const std::string& zone) {
  if (const TimeText named = times_in_zone(zone, "%Y-%m-%d %H:%M:%E*S%Ez")) return named(ms);
  const std::int64_t minutes = fixed_offset_minutes(zone).value_or(0);
  return fmt::format("{}{}{:02}:{:02}", times_in_zone("UTC", "%Y-%m-%d %H:%M:%E*S")(ms + minutes * 60'000),
                     minutes < 0 ? '-' : '+', std::abs(minutes) / 60, std::abs(minutes) % 60);
}

std::string first_of(std::vector<std::string> names, std::size_t shown_max) {
  const std::int64_t more = std::ssize(names) - static_cast<std::int64_t>(shown_max);
  if (more <= 0) return names.empty() ? "none" : joined(names);
  names.resize(shown_max);
  return fmt::format("{} and {} more", joined(names), count_text(more));
}

std::string time_role_text(const EventFile& file) {
  std::string text = fmt::format("\"{}\"", fmt::join(file.roles().time, "\" and \""));
  if (file.day_order() != csv::DayOrder::unknown)
    text += file.day_order() == csv::DayOrder::day_first ? ", day first" : ", month first";
  if (file.roles().is_utc) text += ", in UTC";
  if (file.findings().has_local_times) text += ", in " + file.options().zone;
  return file.options().shift.empty() ? text : fmt::format("{}, shifted by {}", text, file.options().shift);
}

std::string device_role_text(const EventFile& file) {
  const Roles& roles = file.roles();
  if (roles.wide) return "each other column";
  if (roles.device.empty()) return file.options().name.empty() ? "one, named after the file" : "one";
  if (roles.device[0] == series_column) return "the measurement and its tags";
  return fmt::format("\"{}\"", fmt::join(roles.device, "\" and \""));
}

// It is told once, however many meters raise it.
std::string doubt_of_meters(const EventFile& file) {
  for (const auto& [name, device] : file.findings().devices)
    for (const auto& [quantity, meter] : device.meters)
      if (meter.interval.keeps_rising())
        return fmt::format(
            R"(Warning: {} is the use of each interval, but for "{}" it keeps rising and never falls. If the file has )"
            "the meter's readings, give --field the name {} instead.",
            quantity->interval, name, quantity->counter);
  return {};
}

void add_omissions(std::vector<std::string>& lines, const EventFile& file) {
  std::vector<std::string> times;
  for (const Column* column : file.columns().all())
    if (!column->field && column->time_part == SIZE_MAX &&
        std::ranges::count(file.roles().other_times, column->name) > 0)
      times.push_back(column->name);
  if (file.roles().wide && !times.empty())
    lines.push_back(
        fmt::format("Columns of further times are left out: {}. With --name, they become fields of one device.",
                    first_of(std::move(times), 20)));
  if (const std::int64_t rows = file.findings().short_rows; rows > 0)
    lines.push_back(fmt::format("The last cells are absent in {}, and are read as empty.", plural(rows, "row")));
}

void add_doubts(std::vector<std::string>& lines, const EventFile& file) {
  const Findings& found = file.findings();
  for (const Column* column : file.columns().all())
    if (column->is_secret)
      lines.push_back(fmt::format(R"(The column "{}" looks like a secret, and is left out unless --field names it.)",
                                  column->name));
  if (found.left_out > 0) lines.push_back(fmt::format("The flags leave out {}.", plural(found.left_out, "row")));
  if (found.empty > 0) lines.push_back(fmt::format("It leaves out {} without a value.", plural(found.empty, "row")));
  for (const std::string& column : file.roles().time)
    if (const std::size_t at = std::min(column.find("GMT"), column.find("UTC"));
        at != column.npos && !fixed_offset_minutes(file.options().zone))
      if (const std::string offset = column.substr(at, column.find(')', at) - at);
          fixed_offset_minutes(offset).value_or(0) != 0)
        lines.push_back(fmt::format("The header says {0}. If its clock ignores summer time, use --zone {0}.", offset));
  if (found.set_aside > 0)
    lines.push_back(fmt::format("`state` or `extra` keeps the text of {} whose field has another type.",
                                plural(found.set_aside, "cell")));
  if (found.clock_changes > 0)
    lines.push_back(
        fmt::format("A change of the clocks repeats or skips the hour of {}; the order of the rows decides their time.",
                    plural(found.clock_changes, "event")));
  if (found.unusable == 0) return;
  lines.push_back(fmt::format("{} cannot be used:", plural(found.unusable, "row")));
  for (const std::string& fault : found.faults) lines.push_back("  " + fault);
  if (found.unusable > std::ssize(found.faults))
    lines.push_back(fmt::format("  and {} more", count_text(found.unusable - std::ssize(found.faults))));
}

}  // namespace

std::string period_text(Period period, const std::string& zone) {
  return fmt::format("{} to {}", moment_text(period.first_ms, zone), moment_text(period.last_ms, zone));
}

std::vector<std::string> describe_file(const EventFile& file, const std::string& site) {
  const Findings& found = file.findings();
  const std::string& zone = file.options().zone;
  std::vector<std::string> fields, devices;
  for (const Column* column : file.columns().all())
    if (column->field && !column->has_named_value)
      fields.push_back(column->field->name() == column->name
                           ? column->name
                           : fmt::format(R"("{}" as {})", column->name, column->field->name()));
  for (const auto& device : found.devices) devices.push_back(device.first);
  std::vector<std::string> lines{fmt::format("{} is {}.", file.options().path, file.format()),
                                 fmt::format("  Time:    {} (--time)", time_role_text(file)),
                                 fmt::format("  Device:  {} (--device, --name, --wide)", device_role_text(file)),
                                 fmt::format("  Fields:  {} (--field, --drop)", first_of(std::move(fields), 20))};
  if (found.events > 0) lines.push_back(fmt::format("  Period:  {}", period_text(found.period, zone)));
  lines.push_back(fmt::format("  Counts:  {}, {}, {}: {}", plural(found.rows, "row"), plural(found.events, "event"),
                              plural(std::ssize(found.devices), "device"), first_of(std::move(devices), 5)));
  if (found.events > 0) lines.emplace_back("It begins with:");
  for (const auto& [device, time_ms, value] : found.examples)
    lines.push_back(fmt::format("  {}  {}/{}  {:.400}", moment_text(time_ms, zone), site, device, value));
  if (std::string doubt = doubt_of_meters(file); !doubt.empty()) lines.push_back(std::move(doubt));
  add_omissions(lines, file);
  add_doubts(lines, file);
  return lines;
}

std::string describe_new_devices(std::vector<std::string> names) {
  return fmt::format("New devices: {}.", first_of(std::move(names), 20));
}

std::string describe_revision(const FileEvent& event, std::string_view id, const std::string& zone) {
  return fmt::format(
      R"(The skipped row of "{0}" at {1} differs from the last row of the import {2}, whose interval may have been )"
      "unfinished. To replace that row, run `edgelog import --undo {2}`, and undo this file's import too if it is "
      "written. Then import this file, and after it the older one with --overlap skip.",
      event.device, moment_text(event.time_ms, zone), id);
}

std::string describe_new_site(const std::string& site, const std::vector<std::string>& known) {
  return fmt::format("New site: {}. So far there are: {}.", site, first_of(known, 10));
}

std::vector<std::string> describe_target(const Target& target, const std::string& topic, std::int64_t now_ms) {
  constexpr std::int64_t century_ms = 36'500 * 86'400'000LL;
  std::vector<std::string> lines;
  if (!target.lakes.empty())
    lines.push_back(fmt::format("The lake {} keeps the events of {}.", joined(target.lakes), topic));
  else if (!target.exists)
    lines.push_back(
        fmt::format("The topic {} will be created. With --yes, it keeps all events without a limit in time.", topic));
  else if (target.retention_ms >= 0 && target.retention_ms < century_ms)
    lines.push_back(fmt::format("Retention deletes these events {} after their import, from {} on.",
                                duration_text(target.retention_ms),
                                local_time_text(now_ms + target.retention_ms).substr(0, 16)));
  if (lines.empty()) lines.push_back(fmt::format("The topic {} keeps these events without a limit in time.", topic));
  if (!target.sinks.empty()) lines.push_back(fmt::format("These sinks keep them: {}.", first_of(target.sinks, 10)));
  if (target.retention_bytes >= 0)
    lines.push_back(
        fmt::format("A partition keeps only {}, so the import may push out live events and its own; `edgelog topic set "
                    "{} retention.bytes=-1` prevents that.",
                    size_text(target.retention_bytes), topic));
  if (!target.queries.empty())
    lines.push_back(
        fmt::format("Running queries count it and raise no alarm; those with `alarm` or previous() skip it: {}.",
                    first_of(target.queries, 10)));
  if (!target.other_groups.empty())
    lines.push_back(fmt::format("These consumer groups will read the events: {}.", first_of(target.other_groups, 10)));
  return lines;
}

}  // namespace edgelog::ops::importing
