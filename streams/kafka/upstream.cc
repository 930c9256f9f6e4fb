#include "streams/kafka/upstream.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t seen_writers_max = 64;
// The cause of a stall has to be known before problem() names it.
constexpr Duration search_after = seconds(30);

// Before version 0.7, an idle query without windows committed its progress only for readers in its own directory.
bool publishes_progress(const GroupCheckpoints& checkpoints) {
  return std::ranges::any_of(checkpoints, [](const auto& each) {
    return each.second.done != no_time && (each.second.grid != "none" || each.second.timed != 0);
  });
}

Delivered delivered_in(const GroupCheckpoints& checkpoints) {
  std::vector<std::pair<std::int32_t, Checkpoint>> numbered;
  for (const auto& [place, checkpoint] : checkpoints) numbered.emplace_back(place.partition, checkpoint);
  return delivered_by(numbered);
}

bool is_overdue(const Delivered& delivered) { return io::wall_now().value() >= delivered.due + to_millis(stall_max); }

std::string_view zone_in(std::string_view grid) { return grid.substr(std::min(grid.find(" in "), grid.size())); }

}  // namespace

Upstream::Upstream(const Assignment& task, KafkaReader& reader, const std::vector<Checkpoint>& checkpoints)
    : task_(task), reader_(reader), groups_(task.environment.kafka) {
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    inputs_.push_back({checkpoints[i].writer});
    if (!checkpoints[i].writer.empty()) seen_[task.inputs[i].topic].insert(checkpoints[i].writer);
  }
}

bool Upstream::note(std::size_t input, const Record& record, const Event& event) {
  if (std::exchange(inputs_[input].last_hash, event.revision.writer) == event.revision.writer) return false;
  const std::string task = reader_.header(record, task_header), name = task.substr(0, task.find('.'));
  std::set<std::string>& seen = seen_[task_.inputs[input].topic];
  if (!is_name(name, "_-") || seen.size() >= seen_writers_max) return false;
  inputs_[input].last_writer = name;
  return seen.insert(name).second;
}

void Upstream::refresh() {
  doubts_.clear();
  const auto links = task_.environment.links();
  for (const std::string& topic : task_.query.topics()) {
    std::vector<std::string> names = links->writers(task_.query.name, topic);
    for (const std::string& name : seen_[topic])
      if (!links->knows(name) && name != task_.query.name) names.push_back(name);
    std::map<std::string, Writer> before = std::exchange(writers_[topic], {});
    for (const std::string& name : names) {
      Writer& writer = writers_[topic][name] =
          before.contains(name) ? before[name] : Writer{.moved = io::boottime_now()};
      refresh(topic, name, writer, *links);
    }
  }
}

void Upstream::refresh(const std::string& topic, const std::string& name, Writer& writer, const Links& links) {
  const auto checkpoints = groups_.read(offsets_group(name));
  writer.error = checkpoints ? "" : checkpoints.error().what;
  if (!checkpoints) return;
  const Delivered delivered = delivered_in(*checkpoints);
  if (!writer.delivered || writer.delivered->done != delivered.done) writer.moved = io::boottime_now();
  writer.delivered =
      publishes_progress(*checkpoints) || links.has_file_of(name) ? std::optional(delivered) : std::nullopt;
  const bool stalls = writer.delivered && is_overdue(delivered) && io::boottime_now() - writer.moved >= search_after;
  writer.waits_for = stalls ? first_overdue(name, links) : name;
  for (const auto& [place, checkpoint] : *checkpoints) {
    if (checkpoint.to != topic) continue;
    if (checkpoint.done == delivered.done) check_zone(topic, name, checkpoint);
    if (!checkpoint.doubts.empty())
      doubts_.push_back(
          {topic, checkpoint.split != 0 ? fmt::format("{}.{}", name, place.partition) : name, checkpoint.doubts});
  }
}

// Links::writers() leaves out circles of the topics that queries read now, so the recursion ends.
std::string Upstream::first_overdue(const std::string& name, const Links& links) {
  for (const std::string& earlier : links.writers(name)) {
    const auto checkpoints = groups_.read(offsets_group(earlier));
    if (checkpoints && (publishes_progress(*checkpoints) || links.has_file_of(earlier)) &&
        is_overdue(delivered_in(*checkpoints)))
      return first_overdue(earlier, links);
  }
  return name;
}

// Links::check() refuses this where one service has both files.
void Upstream::check_zone(const std::string& topic, const std::string& name, const Checkpoint& checkpoint) {
  constexpr Millis clock_change = 3'600'000;
  const Query& query = task_.query;
  if (!query.windows || checkpoint.done <= 0 || !text::is_calendar_time(checkpoint.done) ||
      zone_in(checkpoint.grid) == zone_in(query.grid) ||
      (query.sites && checkpoint.zone.starts_with(zone_of_each_site)))
    return;
  const bool in_from =
      std::ranges::any_of(query.sources, [&](const Source& each) { return each.topic == topic && !each.around; });
  const bool is_shorter =
      checkpoint.ends - checkpoint.done <= query.windows.every + std::min(clock_change, query.windows.every / 24);
  const bool overlaps = checkpoint.grid.find(" every ") != std::string::npos;
  if (in_from && is_shorter && !overlaps && query.windows.next(checkpoint.done) < checkpoint.ends)
    warning_ = fmt::format(
        "{}: its windows ({}) cut through those of the query {} ({}), so that results count in the wrong one; give "
        "both queries the same `zone`",
        query.path, query.grid, name, checkpoint.grid);
}

// The result of a window that is still open cannot be in the past of any earlier window. If a view reaches it all the
// same, it corrects those windows like any late record.
bool Upstream::runs_ahead_of(const std::string& topic, const Delivered& delivered) const {
  return only_looks_back_at(task_.query, topic) && delivered.ends > io::wall_now().value();
}

Millis Upstream::event_time(std::size_t input) const {
  const std::string& topic = task_.inputs[input].topic;
  Millis time = end_of_time;
  if (const auto writers = writers_.find(topic); writers != writers_.end())
    for (const auto& [name, writer] : writers->second) {
      if (!writer.delivered) continue;
      const Delivered& delivered = *writer.delivered;
      time = std::min(time, runs_ahead_of(topic, delivered) ? delivered.ends : delivered.event_time(task_.query.wait));
    }
  return time;
}

// The checkpoint keeps it, so that a restart waits for it even if the log cannot list its groups just then.
std::string Upstream::last_writer(std::size_t input) const {
  const auto writers = writers_.find(task_.inputs[input].topic);
  if (!inputs_[input].last_writer.empty() || writers == writers_.end() || writers->second.empty())
    return inputs_[input].last_writer;
  return writers->second.begin()->first;
}

Millis Upstream::due() const {
  Millis due = no_time;
  for (const auto& [topic, writers] : writers_)
    for (const auto& [name, writer] : writers)
      if (writer.delivered && writer.delivered->due > writer.delivered->done &&
          !runs_ahead_of(topic, *writer.delivered))
        due = std::max(due, writer.delivered->due);
  return due;
}

// Whether the task has windows to compute long before the writer's next one ends.
bool Upstream::is_held_back_by(const std::string& topic, const Delivered& delivered) const {
  const Query& query = task_.query;
  const auto is_long = [&](const Delivered& progress) {
    return progress.done > 0 && progress.ends - progress.done > 2 * query.windows.size + to_millis(stall_max);
  };
  const auto moves_sooner = [&](const auto& input) {
    return std::ranges::none_of(
        input.second, [&](const auto& each) { return each.second.delivered && is_long(*each.second.delivered); });
  };
  return is_long(delivered) && !only_looks_back_at(query, topic) &&
         (query.empty || std::ranges::any_of(writers_, moves_sooner));
}

// A query without windows passes on whatever arrives, so nothing of it waits.
std::string Upstream::problem() const {
  if (!task_.query.windows) return {};
  for (const auto& [topic, writers] : writers_)
    for (const auto& [name, writer] : writers) {
      if (writer.delivered && is_held_back_by(topic, *writer.delivered))
        return fmt::format(
            "its windows wait until {} for the longer window of the query {}; read topic {} through a view with "
            "`before` or `last` to use its earlier results at once, or give both queries the same window",
            text::format_iso8601(WallMillis{writer.delivered->ends}), name, topic);
      if (!writer.delivered || io::boottime_now() - writer.moved < stall_max) continue;
      if (!is_overdue(*writer.delivered)) continue;
      if (!writer.error.empty())
        return fmt::format("cannot learn how far the query {} has come: group {}: {}", name, offsets_group(name),
                           writer.error);
      return fmt::format(
          "its windows wait for the query {}, which {} topic {} and does not advance; if that query "
          "is gone for good or runs under a new name, remove its old file and run `edgelog group delete {}`",
          writer.waits_for, writer.waits_for == name ? "writes" : "feeds", topic, offsets_group(writer.waits_for));
    }
  return {};
}

}  // namespace edgelog::streams
