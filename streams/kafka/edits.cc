#include "streams/kafka/edits.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/base/hash.h"
#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "streams/kafka/group_checkpoints.h"
#include "streams/query/admission.h"
#include "streams/query/grid.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t result_writers_max = 1'000;

// Optional fields count too, because a record may have them with another type.
std::int64_t hash_of_reading(const Query& query) {
  std::string text = fmt::format("{} {}", query.start, query.time_source == TimeSource::device);
  if (query.time_source > TimeSource::device) text += query.time_source == TimeSource::event ? " event" : " arrival";
  for (const Source& source : query.sources) {
    text += fmt::format("\n{} {}", source.topic, source.time.name);
    for (const Field& field : source.declared)
      if (!field.hidden) text += fmt::format(" {}:{}:{}", field.name, name_of(field.type), field.optional);
  }
  return static_cast<std::int64_t>(fnv1a(text) >> 32) + 1;
}

std::int64_t hash_of_time(const Query& query, const std::string& topic, TimeSource time) {
  const auto source = std::ranges::find(query.sources, topic, &Source::topic);
  const std::string field = source == query.sources.end() ? "" : source->time.name;
  return static_cast<std::int64_t>(fnv1a(fmt::format("{} {}.", static_cast<int>(time), field)) & 0xffffffff) + 1;
}

std::int64_t hash_of_time(const Query& query, const std::string& topic) {
  return hash_of_time(query, topic, query.time_source);
}

// A checkpoint from before 0.7 has only the hash of all that the file reads. If another `time` gives that hash, it was
// the file's.
bool had_other_time(Query query, std::int64_t reads) {
  if (reads == 0 || reads == hash_of_reading(query)) return false;
  std::set<std::string> names{""};
  for (const Source& source : query.sources)
    for (const Field& field : source.declared) names.insert(field.name);
  for (const std::string& name : names) {
    for (Source& source : query.sources) source.time.name = name;
    for (const TimeSource each : {TimeSource::record, TimeSource::device, TimeSource::event, TimeSource::arrival}) {
      query.time_source = each;
      if (hash_of_reading(query) == reads) return true;
    }
  }
  return false;
}

bool reads_any(const Query& query, const GroupCheckpoints& checkpoints) {
  const std::vector<std::string> topics = query.topics();
  return std::ranges::any_of(checkpoints,
                             [&](const auto& each) { return std::ranges::count(topics, each.first.topic) > 0; });
}

}  // namespace

// A checkpoint from before 0.7 does not name its time. It counts as the former one unless the whole file fits it.
bool has_run_with_former_time(const Query& query, const GroupCheckpoints& checkpoints) {
  return query.former_time && std::ranges::any_of(checkpoints, [&](const auto& entry) {
           const auto& [place, checkpoint] = entry;
           if (std::ranges::count(query.sources, place.topic, &Source::topic) == 0) return false;
           return checkpoint.timed == 0 ? checkpoint.reads != hash_of_reading(query)
                                        : time_source_in(checkpoint, query, place.topic) == query.former_time;
         });
}

std::optional<TimeSource> time_source_in(const Checkpoint& checkpoint, const Query& query, const std::string& topic) {
  for (const TimeSource each : {TimeSource::record, TimeSource::device, TimeSource::event, TimeSource::arrival})
    if (checkpoint.timed == hash_of_time(query, topic, each)) return each;
  return std::nullopt;
}

// Where each site has its own days, a zone that comes or goes changes no other site's windows.
std::string Edits::as_own(const std::string& grid) const {
  return query_.sites && parts_of_grid(grid).lengths == parts_of_grid(query_.grid).lengths ? query_.grid : grid;
}

// A checkpoint of version 0.4 names no windows, but the start of its oldest open one shows many changes.
void Edits::take(const Place& place, const Checkpoint& checkpoint) {
  has_other_time_ |= query_.windows && (checkpoint.timed == 0 ? had_other_time(query_, checkpoint.reads)
                                                              : checkpoint.timed != hash_of_time(query_, place.topic));
  has_history_ = true;
  has_moved_ |= !checkpoint.to.empty() && checkpoint.to != query_.to;
  if (!checkpoint.grid.empty())
    earlier_grid_ = as_own(checkpoint.grid);
  else if (checkpoint.open != no_time &&
           (!query_.windows || query_.windows.pane_of(checkpoint.open) != checkpoint.open))
    earlier_grid_ = "others";
  else if (earlier_grid_.empty())
    earlier_grid_ = query_.grid;
}

void Edits::take_result(const Record& record) {
  std::string task = reader_.header(record, task_header);
  if (task.empty()) task = reader_.header(record, writer_header);
  const std::string name = task.substr(0, task.find('.'));
  if (!is_name(name, "_-") || (writers_.size() >= result_writers_max && name != query_.name)) return;
  const auto window = window_of(record.value.value_or(""));
  Writer& writer = writers_[name];
  writer.newest = std::max(writer.newest, window.value_or(record.at_ms));
  writer.has_windows |= window.has_value();
  if (const std::string grid = reader_.header(record, windows_header); !grid.empty())
    writer.grid = name == query_.name ? as_own(grid) : grid;
}

Status Edits::check() const {
  if (const auto own = writers_.find(query_.name); own != writers_.end()) return check_windows(own->second);
  if (has_history_ && !has_moved_) return Ok{};
  for (const auto& [name, writer] : writers_) TRY(check_predecessor(name, writer));
  return Ok{};
}

Status Edits::check_windows(const Writer& own) const {
  std::string earlier = own.grid;
  if (earlier.empty() && !has_moved_) earlier = earlier_grid_;
  if (earlier.empty() && own.has_windows != static_cast<bool>(query_.windows))
    earlier = own.has_windows ? "others" : "none";
  if (earlier.empty() && query_.windows && query_.windows.pane_of(own.newest) != own.newest) earlier = "others";
  return check_same_windows(query_, {earlier, own.has_windows, has_other_time_});
}

bool Edits::starts_after(const Writer& writer) const {
  const auto first = first_own_result(query_, {writer.grid, writer.has_windows}, io::wall_now().value());
  return !has_history_ && first && *first > writer.newest;
}

// Different queries may share a topic. One that is gone and read the same input was most likely this one.
Status Edits::check_predecessor(const std::string& name, const Writer& writer) const {
  const auto links = task_.environment.links();
  if (starts_after(writer) || (links->has_file_of(name) && !links->are_copies(name, query_.name))) return Ok{};
  if (has_moved_ && !query_.windows) return Ok{};  // It continues at its offsets, and repeats nothing.
  const auto checkpoints = TAKE(GroupReader(task_.environment.kafka).read(offsets_group(name)));
  if (!checkpoints.empty() && !reads_any(query_, checkpoints)) return Ok{};
  const Millis next = query_.windows ? query_.windows.end_of(query_.windows.pane_of(writer.newest)) : writer.newest + 1;
  return repeats_predecessor(
      query_, name,
      fmt::format("continue after them with start = \"{}\"; once it runs from there, run `edgelog group delete {}`, or "
                  "queries that read {} keep waiting for {}",
                  text::format_iso8601(WallMillis{next}), offsets_group(name), query_.to, name));
}

// A late record may have arrived after the earlier name stopped, and before the first record from `start` on.
Status Edits::follow_predecessor(std::vector<Checkpoint>& checkpoints, const Positions& first) const {
  if (has_history_ || !query_.windows || query_.start == no_time) return Ok{};
  const auto links = task_.environment.links();
  for (const auto& [name, writer] : writers_) {
    if (name == query_.name || !starts_after(writer) || links->has_file_of(name)) continue;
    const auto earlier = TAKE(GroupReader(task_.environment.kafka).read(offsets_group(name)));
    if (!earlier.empty() && !reads_any(query_, earlier)) continue;
    for (std::size_t i = 0; i < checkpoints.size(); ++i) {
      Checkpoint& own = checkpoints[i];
      own.frozen = query_.start;
      const auto found = std::ranges::find(earlier, task_.inputs[i], &GroupCheckpoints::value_type::first);
      if (found != earlier.end()) own.closed_at = std::max(own.closed_at, found->second.offset);
    }
  }
  for (std::size_t i = 0; i < checkpoints.size(); ++i)
    if (Checkpoint& own = checkpoints[i]; own.closed_at > 0 && own.closed_at < own.offset)
      own.offset = own.origin = own.from = std::max(own.closed_at, first.at(task_.inputs[i]));
  return Ok{};
}

Result<bool> Edits::has_replaced_inputs() const {
  const auto checkpoints = TAKE(GroupReader(task_.environment.kafka).read(offsets_group(query_)));
  return !checkpoints.empty() && !reads_any(query_, checkpoints);
}

// It only decides which topics count as lag, so a group that cannot be read now does not stop the task.
std::int64_t Edits::edition_for(const std::vector<Checkpoint>& checkpoints) const {
  std::int64_t edition = 1;
  for (const Checkpoint& checkpoint : checkpoints) edition = std::max(edition, checkpoint.edition);
  const auto stored = GroupReader(task_.environment.kafka).read(offsets_group(query_));
  if (!stored) return edition;
  const std::vector<std::string> topics = query_.topics();
  for (const auto& [place, checkpoint] : *stored)
    if (std::ranges::count(topics, place.topic) == 0) edition = std::max(edition, checkpoint.edition + 1);
  return edition;
}

void Edits::stamp(std::vector<Checkpoint>& checkpoints) const {
  const std::int64_t reads = hash_of_reading(query_), edition = edition_for(checkpoints);
  for (std::size_t i = 0; i < checkpoints.size(); ++i) {
    Checkpoint& checkpoint = checkpoints[i];
    checkpoint.timed = hash_of_time(query_, task_.inputs[i].topic);
    if (checkpoint.reads != 0 && checkpoint.reads != reads) checkpoint.edited = checkpoint.offset;
    checkpoint.reads = reads;
    checkpoint.rules = query_.strict ? Checkpoint::strict : Checkpoint::lenient;
    checkpoint.zone = query_.clock_zone();
    checkpoint.edition = edition;
    checkpoint.grid = query_.grid;
    checkpoint.to = query_.to;
    checkpoint.back = query_.session ? query_.session.cut.size : 0;
    // A counter's earlier reading only changes a number, which is computed again.
    for (const Source& source : query_.sources)
      checkpoint.back = std::max(checkpoint.back, source.before + source.last);
  }
}

}  // namespace edgelog::streams
