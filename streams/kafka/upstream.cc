#include "streams/kafka/upstream.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t seen_writers_max = 64;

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
  const auto links = task_.environment.links();
  for (const std::string& topic : task_.query.topics()) {
    std::vector<std::string> names = links->writers(task_.query.name, topic);
    for (const std::string& name : seen_[topic])
      if (!links->knows(name) && name != task_.query.name) names.push_back(name);
    std::map<std::string, Writer> before = std::exchange(writers_[topic], {});
    for (const std::string& name : names) {
      Writer& writer = writers_[topic][name] =
          before.contains(name) ? before[name] : Writer{.moved = io::boottime_now()};
      refresh(name, writer, links->has_file_of(name));
    }
  }
}

void Upstream::refresh(const std::string& name, Writer& writer, bool is_about_to_run) {
  const auto checkpoints = groups_.read(offsets_group(name));
  writer.error = checkpoints ? "" : checkpoints.error().what;
  if (!checkpoints) return;
  const bool publishes =
      std::ranges::any_of(*checkpoints, [](const auto& each) { return each.second.done != no_time; });
  std::vector<std::pair<std::int32_t, Checkpoint>> numbered;
  for (const auto& [place, checkpoint] : *checkpoints) numbered.emplace_back(place.partition, checkpoint);
  const Delivered delivered = delivered_by(numbered);
  if (!writer.delivered || writer.delivered->done != delivered.done) writer.moved = io::boottime_now();
  writer.delivered = publishes || is_about_to_run ? std::optional(delivered) : std::nullopt;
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
      if (io::wall_now().value() < writer.delivered->due + to_millis(stall_max)) continue;
      if (!writer.error.empty())
        return fmt::format("cannot learn how far the query {} has come: group {}: {}", name, offsets_group(name),
                           writer.error);
      return fmt::format(
          "its windows wait for the query {}, which writes topic {} and does not advance; if that query "
          "is gone for good or runs under a new name, remove its old file and run `edgelog group delete {}`",
          name, topic, offsets_group(name));
    }
  return {};
}

}  // namespace edgelog::streams
