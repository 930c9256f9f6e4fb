// Carries a table over to the cluster to which `edgelog migrate` has moved its topic. The new log gives the offsets out
// again, as after a restore to offset 0, so the table's rows become lost rows. Only with union_read.
#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "lake/writer/topic_copy.h"

namespace edgelog::lake {
namespace {

Status check_has_read_to_end(const std::string& topic, const TablePositions& positions,
                             const std::vector<std::int64_t>& ends) {
  std::int64_t unread = 0;
  for (std::int32_t partition = 0; partition < std::ssize(ends); ++partition) {
    const std::int64_t next = positions.contains(partition) ? positions.at(partition).next : 0;
    const std::int64_t end = ends[static_cast<std::size_t>(partition)];
    if (next > end)
      return Error{Code::io, fmt::format("{} got more events in the former cluster after `edgelog migrate`; stop that "
                                         "cluster's gateways, and run the command again",
                                         topic)};
    unread += end - next;
  }
  if (unread == 0) return Ok{};
  return Error{Code::io, fmt::format("the table {} lacks the last {} offsets of the former cluster; point this worker "
                                     "at that cluster until `edgelog group list` shows no lag",
                                     topic, unread)};
}

}  // namespace

// A worker that met the new cluster before the command has stopped the table, and has stored nothing of it.
bool TopicCopy::has_begun_to_store(const Uuid& topic_id) const {
  const Progress& progress = table_->pending();
  const auto is_of_topic = [&](const DataFile* file) { return progress.eras.has_file(topic_id, stored_ms_of(*file)); };
  return (progress.eras.follows(topic_id) && !progress.is_stopped) ||
         std::ranges::any_of(table_->table().files(), is_of_topic);
}

Status TopicCopy::follow_move(const TopicIdentity& present, Succession& succession) {
  Progress& progress = table_->pending();
  if (progress.eras.has_moved(present.topic_id) && succession.is_elsewhere(present))
    return Error{Code::io,
                 fmt::format("the table {} has moved on to another cluster, and would store this one's events "
                             "again; correct the worker's `brokers`",
                             topic_)};
  if (progress.eras.empty() || has_begun_to_store(present.topic_id)) return Ok{};
  const auto found = TAKE(around_.senders->former_topic(topic_));
  const std::optional<ops::FormerTopic>& former = found;
  if (!former || !progress.eras.knows(former->id) || progress.eras.are_one_topic(former->id, present.topic_id) ||
      !succession.may_move_from(former->id, present))
    return Ok{};
  TRY(check_has_read_to_end(topic_, progress.positions, former->ends));
  TRY(succession.confirm(present));  // If it came after the commit, a crash would leave the table "elsewhere".
  progress.eras.follow_move(former->id, present.topic_id);
  for (const auto& [partition, position] : std::exchange(progress.positions, {}))
    if (position.next > 0)
      progress.eras.note_restore({partition, 0, position.next, no_epoch, no_epoch, io::wall_now().value()},
                                 newest_file_ms());
  progress.caught_up_at = {};
  ++progress.restores;
  LOG(info, "{}: {} has moved to this cluster; its table keeps all rows, and goes on", around_.settings.name, topic_);
  return Ok{};
}

}  // namespace edgelog::lake
