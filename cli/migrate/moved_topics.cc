#include "cli/migrate/moved_topics.h"

#include <algorithm>
#include <set>

#include "cli/import/undo_rights.h"
#include "cli/lake/queries.h"
#include "erase/log/finder.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/moves.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"

namespace edgelog::ops::migrating {
namespace {

using MoveMarks = std::map<std::string, std::optional<std::string>>;  // by key

// The last record may be a late one, so it searches by time.
Result<std::int64_t> end_of_timestamps_ms(Cluster& cluster, const std::string& topic) {
  const auto ends = TAKE(offsets_at(cluster, topic, at_end));
  std::int64_t too_early = 0, late_enough = io::wall_now().value() + 1;
  while (late_enough - too_early > 1) {
    const std::int64_t middle = too_early + (late_enough - too_early) / 2;
    const auto found = TAKE(offsets_at(cluster, topic, middle));
    (std::ranges::equal(found, ends, std::ranges::greater_equal()) ? late_enough : too_early) = middle;
  }
  return late_enough;
}

// Of each partition that has an event.
Result<std::set<std::int64_t>> first_timestamps_ms(Cluster& cluster, const std::string& topic) {
  std::set<std::int64_t> times_ms;
  auto ranges = TAKE(erasing::whole_log(cluster, topic));
  Reader reader(cluster);
  for (Range& range : ranges) {
    bool is_found = false;
    const Reader::Visit note = [&](const EventView& event) {
      times_ms.insert(std::max<std::int64_t>(event.time_ms, 0));
      return !(is_found = true);
    };
    while (range.size() > 0 && !is_found) TRY(reader.read_retrying(topic, range, note));
  }
  return times_ms;
}

Result<bool> has_timestamps(Cluster& to, const std::string& topic, const std::set<std::int64_t>& times_ms) {
  if (!to.topic(topic)) return false;
  for (const std::int64_t time_ms : times_ms) {
    const auto at = TAKE(offsets_at(to, topic, time_ms));
    const auto behind = TAKE(offsets_at(to, topic, time_ms + 1));
    if (at == behind) return false;
  }
  return true;
}

// A copy has the first event of each partition. Of a topic that has been quiet for long, only a lake has events.
Result<std::optional<MovedTopic>> move_of(Cluster& from, Cluster& to, const std::string& topic, MovedTopic moved) {
  const auto times_ms = TAKE(first_timestamps_ms(from, topic));
  const auto is_copied = TAKE(has_timestamps(to, topic, times_ms));
  if (times_ms.empty() ? !moved.is_in_lake : is_copied) return std::optional<MovedTopic>();
  moved.until_ms = times_ms.empty() ? io::wall_now().value() : TAKE(end_of_timestamps_ms(from, topic));
  return std::optional(std::move(moved));
}

// An earlier run may have marked a topic that has been copied since.
Status write_move_marks(Cluster& cluster, MoveMarks marks) {
  const Reader::Visit note = [&](const EventView& record) {
    if (record.key().starts_with(moved_prefix)) marks.try_emplace(std::string(record.key()));
    return true;
  };
  TRY(cluster.refresh());
  TRY(Follower(cluster, undone_topic).read_on(note));
  if (marks.empty()) return Ok{};
  TRY(importing::grant_undone_rights(cluster));
  TRY(ensure_table(cluster, undone_topic));
  TableWriter writer(cluster, undone_topic);
  for (const auto& [key, value] : marks) writer.put(key, value);
  return writer.flush();
}

}  // namespace

Result<std::vector<std::string>> mark_moved_topics(Cluster& from, Cluster& to, const std::vector<std::string>& in_lakes,
                                                   bool is_dry_run) {
  std::vector<Group> groups;
  TRY(read_all_groups(from, groups));
  const auto queries = TAKE(cli::read_query_links(from, groups));
  std::map<std::string, MovedTopic> topics;
  for (const std::string& topic : in_lakes) topics[topic].is_in_lake = true;
  for (const cli::QueryLink& query : queries)
    for (const std::string& topic : query.from)
      if (query.grid != "none" && from.topic(topic)) topics[topic].queries.push_back(query.name);
  MoveMarks marks;
  std::set<std::string> without_lake;
  for (const auto& [topic, known] : topics) {
    const auto moved = TAKE(move_of(from, to, topic, known));
    if (!moved) continue;
    marks[std::string(moved_prefix) + topic] = encode(*moved);
    if (!moved->is_in_lake) without_lake.insert(moved->queries.begin(), moved->queries.end());
  }
  if (!is_dry_run) TRY(write_move_marks(to, std::move(marks)));
  return std::vector(without_lake.begin(), without_lake.end());
}

}  // namespace edgelog::ops::migrating
