// A large batch would hold the loop while it is copied to its file, and all partitions of its round while it is synced.
// So its partition sits out the rounds until the batch was written and synced in slices. Like everything that is
// written ahead, it counts only with its round.
#include <algorithm>

#include "cloud-broker/partition/store_state.h"

namespace edgelog::broker {

bool StoreState::has_large_batch(const PartitionLog& log) const {
  for (const PendingChunk& chunk : log.pending()) {
    std::uint64_t end = 0;
    for (const Buffer& piece : chunk.pieces) {
      end += piece.size();
      if (piece.size() <= context.config.large_batch_bytes || end <= chunk.written) continue;
      // When batches arrive faster than slices are synced, the backlog would grow until all appends are refused.
      return context.pending_bytes - piece.size() <= context.config.pending_bytes_max / 2;
    }
  }
  return false;
}

Status StoreState::write_slice() {
  if (slicing_ || context.pending_bytes <= context.config.large_batch_bytes) return Ok{};
  const auto found = std::find_if(context.dirty.begin(), context.dirty.end(),
                                  [this](const PartitionLog* log) { return has_large_batch(*log); });
  if (found == context.dirty.end()) return Ok{};
  PartitionLog& log = **found;
  std::size_t chunk = 0;
  while (log.pending()[chunk].written == log.pending()[chunk].bytes) ++chunk;
  TRY(log.write_pending(chunk + 1, context.config.large_batch_bytes / 2));
  // Who waits for all appends, as a follower's acknowledgement does, is served sooner by one sync at the end. The
  // empty sync then only lets the loop take a turn.
  std::vector<port::FileId> files;
  if (waiters_.empty()) {
    auto file = TAKE(log.file(*log.segment_at(log.pending()[chunk].segment)));
    files.push_back(file);
  }
  slicing_ = true;
  disk_.sync(std::move(files), {}, port::Urgency::round, [this, alive = alive_](Status status) {
    if (!*alive) return;
    slicing_ = false;
    if (!status) return fail(std::move(status).error());
    start_round();
    advance_close();
  });
  return Ok{};
}

}  // namespace edgelog::broker
