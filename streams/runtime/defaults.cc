#include "streams/runtime/defaults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/strings.h"
#include "streams/kafka/edits.h"
#include "streams/kafka/kept_zones.h"
#include "streams/query/grid.h"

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

bool follows_sites(const EarlierRun& run) { return run.zone.starts_with(zone_of_each_site); }

// Days in another zone would cut through those of a query whose results this one reads.
Result<MaybeEarlierRun> writer_of_days(const Assignment& task, GroupReader& groups) {
  for (const std::string& name : task.environment.links()->writers(task.query.name)) {
    const auto checkpoints = TAKE(groups.read(offsets_group(name)));
    const auto* const newest = newest_checkpoint(checkpoints);
    const std::string lengths = parts_of_grid(newest == nullptr ? "" : newest->second.grid).lengths;
    if (lengths.ends_with('d') || lengths.ends_with('w') || lengths.ends_with("mo"))
      return MaybeEarlierRun(EarlierRun{.grid = newest->second.grid, .zone = newest->second.zone});
  }
  return MaybeEarlierRun();
}

// The run whose zone the query has to take over, if there is one.
Result<MaybeEarlierRun> model_for_zone(const Assignment& task, const MaybeEarlierRun& earlier, GroupReader& groups) {
  if (!task.query.has_days()) return earlier && earlier->zone != no_zone ? earlier : std::nullopt;
  if (earlier && (earlier->grid.empty() || parts_of_grid(earlier->grid).lengths == task.query.grid)) return earlier;
  return writer_of_days(task, groups);
}

Status take_only_zone(const std::set<std::string>& zones, Query& query) {
  if (zones.size() > 1) return lacks_common_zone(query, zones);
  return zones.empty() ? Ok{} : query.take_zone(*zones.begin());
}

Status give_each_site_its_zone(const Assignment& task, const MaybeEarlierRun& earlier, std::string usual, Query& query,
                               const std::atomic<bool>& stop) {
  SiteClocks::Start start{task.environment.zone_labels, std::move(usual)};
  const bool goes_on = earlier && follows_sites(*earlier);
  if (query.has_days()) TRY(read_kept_zones(task, !goes_on, start, stop));
  return SiteClocks::give_to(query, std::move(start));
}

Status settle_zone(const Assignment& task, const MaybeEarlierRun& earlier, GroupReader& groups, Query& query,
                   const std::atomic<bool>& stop) {
  const auto model = TAKE(model_for_zone(task, earlier, groups));
  if (model && task.keeps_to_sites && follows_sites(*model))
    return give_each_site_its_zone(task, earlier, model->zone.substr(zone_of_each_site.size()), query, stop);
  if (model && query.has_days()) {
    const std::vector<std::string> zones = text::split(parts_of_grid(model->grid).zones, ',');
    return take_only_zone({zones.begin(), zones.end()}, query);
  }
  if (model && !follows_sites(*model)) return query.take_zone(model->zone);
  const auto labels = TAKE(task.environment.zone_labels(Duration{}));
  if (task.keeps_to_sites) return give_each_site_its_zone(task, earlier, common_zone_in(*labels), query, stop);
  return take_only_zone(zones_in(*labels), query);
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

Status give_new_zone(Query& query, bool keeps_to_sites, const std::shared_ptr<const ZoneLabels>& labels) {
  if (!query.lacks_zone()) return Ok{};
  if (!keeps_to_sites) return take_only_zone(zones_in(*labels), query);
  return SiteClocks::give_to(query, {[labels](Duration) { return labels; }, common_zone_in(*labels)});
}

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
  if (query.lacks_zone()) TRY(settle_zone(task, earlier, groups, query, stop));
  settled.warning = warning_about(task.query, query);
  return settled;
}

}  // namespace edgelog::streams
