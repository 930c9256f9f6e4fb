#include "cloud-broker/server/restored_offsets.h"

#include <algorithm>
#include <utility>

namespace edgelog::broker {
namespace {

constexpr Duration restored_check_interval = milliseconds(100);
// Leaders of version 0.3 never answer.
constexpr int unanswered_checks_max = 150;
constexpr Offset no_limit{INT64_MAX};

}  // namespace

// The present end would not do after a restore: producers may have written beyond the offset already.
Offset highest_valid_offset(const Store& store, const Partition& partition, WallMillis committed_at) {
  const std::optional<Restore>& restore = store.identity().last_restore;
  if (!restore || restore->at <= committed_at) return partition.committed();
  const auto epochs = partition.epochs();
  const auto first = std::ranges::lower_bound(epochs, restore->epoch, {}, &disklog::EpochStart::epoch);
  return first == epochs.end() ? partition.committed() : first->start;
}

void RestoredOffsets::advance(At at) {
  if (!world_.groups.has_unchecked() || at.now < check_at_) return;
  check_at_ = at.now + restored_check_interval;
  for (auto& [subject, question] : questions_) {
    if (question.limit || world_.cluster.leader(subject.first).node.value() < 0) continue;
    if (++question.unanswered >= unanswered_checks_max) question.limit = no_limit;
  }
  world_.groups.check_restored(at, [this](const group::OffsetKey& key, WallMillis committed_at) {
    const Topic* const topic = world_.controller.find(key.topic);
    if (topic == nullptr) return std::optional(no_limit);
    // The partition was added after the backup, and will begin empty when it is added again.
    if (key.partition.value() >= topic->partitions) return std::optional(Offset{0});
    return limit_of({topic->id, key.partition}, committed_at);
  });
  if (world_.groups.has_unchecked()) return;
  for (const auto& [subject, question] : std::exchange(questions_, {})) calls_.cancel(question.call);
}

std::optional<Offset> RestoredOffsets::limit_of(const PartitionId& partition, WallMillis committed_at) {
  const auto [place, added] = questions_.try_emplace({partition, committed_at});
  Question& question = place->second;
  if (!added) return question.limit;
  TransactionCall call = TransactionCall::valid_offset(partition, committed_at);
  question.call = calls_.start(std::move(call), [this, &question](TransactionOutcome outcome) {
    question.limit = outcome.offset();
    check_at_ = {};
  });
  return std::nullopt;
}

}  // namespace edgelog::broker
