#include "streams/runtime/defaults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/strings.h"
#include "ops/adapters/site_zones.h"
#include "ops/adapters/worker_login.h"
#include "streams/kafka/edits.h"

namespace edgelog::streams {
namespace {

// The initial values are the defaults before version 0.10.
struct EarlierRun {
  TimeSource time = TimeSource::record;
  bool strict = false;
  std::string grid = {};  // empty: unknown
  std::string zone = {};  // as Checkpoint::zone; empty: UTC
};
using MaybeEarlierRun = std::optional<EarlierRun>;

struct GridParts {
  std::string lengths, zone;
};

GridParts parts_of_grid(const std::string& grid) {
  constexpr std::string_view separator = " in ";
  const std::size_t at = grid.find(separator);
  return {grid.substr(0, at), at == std::string::npos ? "UTC" : grid.substr(at + separator.size())};
}

// An offset that an operator has moved has no metadata. Those of topics that the query no longer reads are older.
const GroupCheckpoints::value_type* newest_checkpoint(const GroupCheckpoints& checkpoints) {
  const GroupCheckpoints::value_type* newest = nullptr;
  for (const auto& each : checkpoints)
    if (each.second != Checkpoint::starting_at(each.second.offset) &&
        (newest == nullptr || each.second.edition > newest->second.edition))
      newest = &each;
  return newest;
}

Result<MaybeEarlierRun> run_in_results(const Assignment& task, const std::atomic<bool>& stop) {
  const Query& query = task.query;
  MaybeEarlierRun run;
  const auto opened = TAKE(open_reader(task.environment.kafka, query));
  KafkaReader& reader = *opened;
  const auto places = reader.partitions(query.to);
  if (!places && places.error().code == Code::not_found) return run;
  TRY(places);
  auto scan = TAKE(Scan::since(reader, *places, no_time));
  const auto take = [&](const Record& record) -> Status {
    const std::string writer = reader.header(record, writer_header);
    if (writer.substr(0, writer.find('.')) != query.name && !written_by(query, reader, record)) return Ok{};
    if (!run) run.emplace();
    if (std::string grid = reader.header(record, windows_header); !grid.empty()) run->grid = std::move(grid);
    if (const std::string rules = reader.header(record, rules_header); !rules.empty()) {
      run->time = time_source_named(rules.substr(0, rules.find(','))).value_or(run->time);
      run->strict = rules.ends_with(",strict");
      const std::vector<std::string> parts = text::split(rules, ',');
      run->zone = parts.size() == 3 ? parts[1] : "";
    }
    return Ok{};
  };
  TRY(scan.finish(take, stop));
  return run;
}

Result<MaybeEarlierRun> earlier_run(const Assignment& task, const GroupCheckpoints& checkpoints,
                                    const std::atomic<bool>& stop) {
  const auto* const newest = newest_checkpoint(checkpoints);
  if (newest == nullptr) return run_in_results(task, stop);
  const auto& [place, checkpoint] = *newest;
  const TimeSource usual = checkpoint.rules == Checkpoint::unstated ? TimeSource::record : task.query.time_source;
  return MaybeEarlierRun({time_source_in(checkpoint, task.query, place.topic).value_or(usual),
                          checkpoint.rules == Checkpoint::strict, checkpoint.grid, checkpoint.zone});
}

// Days in another zone would cut through those of a query whose results this one reads. Empty if it reads none.
Result<std::string> zone_of_writers(const Assignment& task, GroupReader& groups) {
  for (const std::string& name : task.environment.links()->writers(task.query.name)) {
    const auto checkpoints = TAKE(groups.read(offsets_group(name)));
    const auto* const newest = newest_checkpoint(checkpoints);
    const GridParts grid = parts_of_grid(newest == nullptr ? "" : newest->second.grid);
    if (grid.lengths.ends_with('d') || grid.lengths.ends_with('w') || grid.lengths.ends_with("mo")) return grid.zone;
  }
  return std::string();
}

Result<std::string> zone_of_sites(const Assignment& task) {
  const KafkaSettings& kafka = task.environment.kafka;
  const auto login = ops::worker_login(kafka.brokers, kafka.properties, milliseconds(kafka.request_ms));
  const auto zones = TAKE(login ? ops::read_site_zones(*login) : ops::SiteZones{});
  if (!zones.differ()) return zones.common();
  const Query& query = task.query;
  return Error{
      Code::invalid,
      fmt::format("{}: its {} need a time zone, and the sites have several ({}); add one, such as zone = \"{}\"",
                  query.path, query.has_days() ? "windows (" + query.grid + ")" : "dates and times of day",
                  fmt::join(zones.names, ", "), *zones.names.begin())};
}

Result<std::string> zone_of_days(const Assignment& task, const MaybeEarlierRun& earlier, GroupReader& groups) {
  if (earlier && (earlier->grid.empty() || parts_of_grid(earlier->grid).lengths == task.query.grid))
    return parts_of_grid(earlier->grid).zone;
  const auto zone = TAKE(zone_of_writers(task, groups));
  return zone.empty() ? zone_of_sites(task) : zone;
}

Result<std::string> zone_of_select(const Assignment& task, const MaybeEarlierRun& earlier) {
  return earlier && earlier->zone != no_zone ? earlier->zone : zone_of_sites(task);
}

Status settle_zone(const Assignment& task, const MaybeEarlierRun& earlier, GroupReader& groups, Query& query) {
  const auto zone = query.has_days() ? zone_of_days(task, earlier, groups) : zone_of_select(task, earlier);
  TRY(zone);
  if (zone->empty() || *zone == "UTC" || query.set_zone(*zone)) return Ok{};
  return Error{Code::invalid,
               fmt::format("{}: this machine does not know the time zone {}; install tzdata", query.path, *zone)};
}

std::string warning_about(const Query& in_file, const Query& settled) {
  std::vector<std::string> lines;
  if (in_file.has_default_time && settled.time_source != in_file.time_source)
    lines.push_back(fmt::format("time = \"{}\"", name_of(settled.time_source)));
  if (settled.strict != in_file.strict) lines.emplace_back("strict = false");
  if (lines.empty()) return {};
  return fmt::format(
      "{}: it keeps the defaults with which it has run, but `try` and a new server would not; add {} to its file{}",
      in_file.path, fmt::join(lines, " and "),
      settled.strict == in_file.strict ? "" : ", or strict = true if --check-config and `try --expect` accept that");
}

}  // namespace

Result<bool> has_run(const Assignment& task, const std::atomic<bool>& stop) {
  const auto checkpoints = TAKE(GroupReader(task.environment.kafka).read(offsets_group(task.query)));
  const auto earlier = TAKE(earlier_run(task, checkpoints, stop));
  return earlier.has_value();
}

Result<SettledQuery> settle_defaults(const Assignment& task, const std::atomic<bool>& stop) {
  SettledQuery settled{task.query};
  Query& query = settled.query;
  if (!query.has_default_time && !query.has_default_strict && !query.former_time && !query.lacks_zone()) return settled;
  GroupReader groups(task.environment.kafka);
  const auto checkpoints = TAKE(groups.read(offsets_group(query)));
  const auto earlier = TAKE(earlier_run(task, checkpoints, stop));
  if (has_run_with_former_time(query, checkpoints)) query.time_source = *query.former_time;
  if (earlier && query.has_default_time) query.time_source = earlier->time;
  if (earlier && query.has_default_strict) query.strict = earlier->strict;
  if (query.lacks_zone()) TRY(settle_zone(task, earlier, groups, query));
  settled.warning = warning_about(task.query, query);
  return settled;
}

}  // namespace edgelog::streams
