#include "cloud-broker/cluster/scrubber.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace edgelog::broker::cluster {

namespace {
constexpr std::uint64_t scrub_step_bytes = 256 << 10;  // checked at once, while requests wait
constexpr Duration scrub_load_pause = milliseconds(10);
constexpr Duration scrub_rest_min = seconds(30), scrub_rest_max = seconds(86'400);
constexpr std::int64_t scrub_rest_factor = 10;  // times the length of the pass
}  // namespace

Scrubber::Scrubber(Replicas& replicas, port::Disk& disk, Instant now, std::int64_t bytes_per_second, std::uint64_t seed)
    : replicas_(replicas),
      disk_(disk),
      bytes_per_second_(bytes_per_second),
      prng_(seed),
      step_at_(bytes_per_second > 0 ? now + scrub_rest_min : never) {}

void Scrubber::tick(Instant now) {
  if (now < step_at_) return;
  step_at_ = now + scrub_rest_min;
  if (replicas_.pace().stalled) return;  // a read could hang too
  if (left_.empty()) begin_pass(now);
  for (; !left_.empty(); left_.pop_back(), cursor_ = {}) {
    Replica* const replica = replicas_.find(left_.back());
    const auto read = replica != nullptr ? check(*replica) : std::uint64_t{0};
    if (!read) {
      step_at_ = now + scrub_load_pause;
      return;
    }
    const std::uint64_t bytes = *read;
    if (bytes == 0) continue;
    bytes_.add(bytes);
    // A small read costs a seek as well.
    const auto cost = static_cast<std::int64_t>(std::max(bytes, scrub_step_bytes));
    step_at_ = now + microseconds(cost * 1'000'000 / bytes_per_second_);
    return;
  }
  end_pass(now);
}

// From a random partition, so that frequent restarts leave none unchecked.
void Scrubber::begin_pass(Instant now) {
  begun_ = now;
  for (const auto& [id, replica] : replicas_.all()) left_.push_back(id);
  if (!left_.empty())
    std::ranges::rotate(left_, left_.begin() + static_cast<std::ptrdiff_t>(prng_.below(left_.size())));
}

void Scrubber::end_pass(Instant now) {
  passes_.add();
  step_at_ = now + std::clamp(Duration{(now - begun_).value() * scrub_rest_factor}, scrub_rest_min, scrub_rest_max);
}

std::optional<std::uint64_t> Scrubber::check(Replica& replica) {
  PartitionLog& log = replica.partition->log();
  // An only replica cannot be repaired. Marking it would take its whole records away too.
  if (replica.core.voters().size() < 2 || replica.truncating() || !log.damage().empty()) return 0;
  cursor_.until = std::min(cursor_.until, log.settled());
  // Also below log start: a start and a slow follower still read those segments.
  const Offset from = std::max(cursor_.next, log.segments().front().info.base);
  if (from >= cursor_.until) return 0;
  for (const Segment& segment : log.segments())
    if (segment.info.end > from && log.disk_bytes(segment) > 0) return check(log, segment);
  return 0;
}

// Cold bytes are read in the background first. A step may run over by a batch.
bool Scrubber::loads(port::FileId file, const disklog::WalkPlan& plan) {
  if (loaded_ && !*loaded_) return true;
  const std::uint64_t size = std::min(plan.to - plan.from, 8 * scrub_step_bytes);
  if (std::exchange(loaded_, nullptr) || size == 0 || disk_.cached(file, plan.from, size)) return false;
  loaded_ = std::make_shared<bool>(false);
  disk_.load(file, plan.from, size, [loaded = loaded_] { *loaded = true; });
  return true;
}

std::optional<std::uint64_t> Scrubber::check(PartitionLog& log, const Segment& segment) {
  if (cursor_.position == 0 || cursor_.file != segment.key || cursor_.truncations != log.truncations())
    cursor_ = {segment.info.base, cursor_.until, segment.key, 0, log.truncations()};
  const auto damaged = [&](const std::string& why) {
    log.failed({Code::corrupt, log.segment_path(segment.info) + ": " + why});
    return std::uint64_t{0};
  };
  const auto file = log.file(segment);
  if (!file) return file.error().code == Code::not_found ? damaged("the file is missing") : 0;
  const disklog::WalkPlan plan{cursor_.position, log.disk_bytes(segment), cursor_.next, segment.info.jumps()};
  if (loads(*file, plan)) return std::nullopt;
  bool misplaced = false;  // the checksum covers neither offset nor epoch
  const auto walked = disklog::walk(disk_, *file, plan, [&](const record::BatchHeader& header, std::uint64_t position) {
    misplaced = disklog::reaches_beyond(header, segment.info.end) ||
                (header.base_offset >= log.kept_from() && header.leader_epoch != log.epoch_at(header.base_offset));
    return !misplaced && position - plan.from < scrub_step_bytes;
  });
  if (!walked) return damaged(walked.error().what);
  if (misplaced || walked->stop == disklog::WalkStop::bad)
    return damaged(fmt::format("at byte {}: {}", walked->position, misplaced ? "wrong offset or epoch" : walked->why));
  cursor_.position = walked->position;
  cursor_.next = walked->position == segment.info.size ? segment.info.end : walked->next;
  // Old segments must not push recent records out of the page cache, and the next pass must read the disk.
  if (&segment != &log.segments().back()) disk_.evict(*file, std::min(segment.synced, cursor_.position));
  return walked->position - plan.from;
}

}  // namespace edgelog::broker::cluster
