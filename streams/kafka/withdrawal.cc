#include "streams/kafka/withdrawal.h"

#include <map>

#include "common/rdkafka/transactions.h"

namespace edgelog::streams {
namespace {

// By what a task's name adds to that of its query.
using TaskOffsets = std::map<std::string, rdkafka::GroupOffsets>;

// Offsets of topics that a task no longer reads stay in its group, so only its newest checkpoint tells where it ran.
TaskOffsets withdrawn_offsets(const Environment& environment, const GroupCheckpoints& checkpoints) {
  TaskOffsets tasks;
  std::map<std::string, Checkpoint> newest;
  for (const auto& [place, checkpoint] : checkpoints) {
    if (checkpoint.done == no_time) continue;
    const std::string task = checkpoint.split != 0 ? '.' + std::to_string(place.partition) : "";
    if (checkpoint.done > newest[task].done) newest[task] = checkpoint;
    Checkpoint withdrawn = checkpoint;
    withdrawn.done = withdrawn.due = no_time;
    tasks[task][place] = {checkpoint.offset, write_metadata(withdrawn)};
  }
  for (const auto& [task, checkpoint] : newest)
    if (checkpoint.home != environment.home || checkpoint.grid != "none") tasks.erase(task);
  return tasks;
}

Status withdraw_task(const Environment& environment, const std::string& group, const std::string& task,
                     GroupReader& groups, const std::atomic<bool>& stop) {
  const auto writer = TAKE(rdkafka::KafkaWriter::open(environment.kafka, {{"transactional.id", group + task}}));
  rdkafka::Transactions transactions(*writer, stop);
  TRY(transactions.init());
  const auto checkpoints = TAKE(groups.read(group));
  const TaskOffsets tasks = withdrawn_offsets(environment, checkpoints);
  if (!tasks.contains(task)) return Ok{};
  TRY(transactions.begin());
  return transactions.commit(group, tasks.at(task));
}

Status write_without_transaction(KafkaSettings settings, const std::string& group,
                                 const rdkafka::GroupOffsets& offsets) {
  settings.properties.emplace_back("group.id", group);
  const auto reader = TAKE(KafkaReader::open_alone(settings));
  return rdkafka::write_offsets(*reader, offsets);
}

}  // namespace

bool may_withdraw(const Environment& environment, const GroupCheckpoints& checkpoints) {
  return !withdrawn_offsets(environment, checkpoints).empty();
}

Status withdraw(const Environment& environment, const std::string& query, GroupReader& groups,
                const std::atomic<bool>& stop) {
  const std::string group = offsets_group(query);
  const auto checkpoints = TAKE(groups.read(group));
  for (const auto& [task, offsets] : withdrawn_offsets(environment, checkpoints)) {
    if (environment.guarantee != Guarantee::at_least_once) {
      Status status = withdraw_task(environment, group, task, groups, stop);
      if (status) continue;
      if (status.error().code != Code::unsupported) return status;
    }
    TRY(write_without_transaction(environment.kafka, group, offsets));
  }
  return Ok{};
}

}  // namespace edgelog::streams
