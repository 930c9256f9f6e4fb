// Reads run on the loop and must not wait for the disk, so a reader first has what it needs loaded in the background:
// the segment's index, then the bytes that it asks for, then the rest of a first batch that is larger than that.
#include <algorithm>
#include <array>

#include "cloud-broker/partition/partition_log.h"

namespace edgelog::broker {
namespace {

constexpr int load_steps_max = 3;  // also ends the wait where memory is so short that nothing stays cached
constexpr std::uint64_t batch_search_bytes = 128 << 10;  // from an index entry to the batch, with the walk's window
constexpr std::uint64_t warm_tail_bytes = 256 << 10;     // of a log that is being written

bool start_load(port::Disk& disk, port::FileId file, std::uint64_t at, std::uint64_t size,
                const std::function<void()>& done) {
  if (size == 0 || disk.cached(file, at, size)) return false;
  disk.load(file, at, size, done);
  return true;
}

}  // namespace

bool PartitionLog::load(Offset from, std::size_t bytes, const std::function<void()>& done, int step) {
  if (step == load_steps_max || !why_damaged_.empty() || from < kept_from() || from >= written()) return false;
  const auto next_step = [this, gone = removal(), from, bytes, done, step] {
    if (gone() || !load(from, bytes, done, step + 1)) done();
  };
  Segment& segment = segments_[segment_holding(from)];
  return load_index(segment, next_step) || load_batches(segment, from, bytes, next_step);
}

bool PartitionLog::load_index(const Segment& segment, const std::function<void()>& done) {
  if (segment.index) return false;
  port::Disk& disk = context_.disk;
  const auto opened =
      disk.open(path() + "/" + disklog::index_name(segment.info.base, segment.info.version), port::OpenMode::existing);
  if (!opened) return false;
  const auto size = disk.size(*opened);
  const bool loading = size && start_load(disk, *opened, 0, *size, done);
  disk.close(*opened);
  return loading;
}

// Errors are left to the read that follows.
bool PartitionLog::load_batches(Segment& segment, Offset from, std::size_t bytes, const std::function<void()>& done) {
  const auto index = index_of(segment);
  if (!index) return false;
  const std::uint64_t end = disk_bytes(segment);
  const std::uint64_t at = std::min((*index)->find_offset(std::max(from, segment.info.base)).position, end);
  if (touched_ && &segment == &active() && end - at <= warm_tail_bytes) return false;
  const auto opened = file(segment);
  if (!opened) return false;
  if (start_load(context_.disk, *opened, at, std::min(bytes + batch_search_bytes, end - at), done)) return true;
  if (static_cast<std::size_t>(settings_.max_message_bytes) <= bytes + batch_search_bytes) return false;
  const auto spot = find_batch(from);
  if (!spot || !*spot || &segments_[(*spot)->segment] != &segment) return false;
  const std::uint64_t first = (*spot)->position;
  std::array<std::byte, record::header_bytes> head{};
  const auto header = context_.disk.read(*opened, first, head) ? record::parse_header(head) : std::nullopt;
  return header && start_load(context_.disk, *opened, first, std::min(header->total_bytes(), end - first), done);
}

}  // namespace edgelog::broker
