#pragma once
// What all partitions of a store share. Shard thread only.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cloud-broker/log/changes.h"
#include "cloud-broker/log/file_cache.h"
#include "cloud-broker/log/journal.h"
#include "cloud-broker/log/reserve_disk.h"
#include "cloud-broker/partition/recent_batches.h"
#include "cloud-broker/partition/store.h"
#include "common/base/buffer_pool.h"
#include "common/record/batch.h"

namespace edgelog::broker {

class PartitionLog;

// A part of a partition's file that waits to be handed to the disk.
struct PendingChunk {
  Offset segment;
  std::uint64_t position = 0;
  std::vector<Buffer> pieces;
  std::uint64_t bytes = 0;    // of all pieces
  std::uint64_t written = 0;  // of these, already in the file
  Offset base, end;
  std::uint64_t since = 0;  // StoreContext::appends when it began
};

// What disk space is wanted for. Each purpose leaves a smaller part of the reserve free than the one before, so that
// nothing can take the space that deleting needs.
enum class Purpose : std::uint8_t {
  data = 1,         // leaves all of it
  transaction = 2,  // leaves half: open transactions keep retention from deleting
  retention = 4,    // leaves a quarter: it closes segments to delete them
  metadata = 16,    // leaves a sixteenth: it records that a topic is deleted, or its retention shortened
};

struct StoreContext {
  static constexpr std::size_t pooled_bytes_max = 8 << 20;

  StoreContext(port::Disk& d, StoreConfig c) : disk(d), config(std::move(c)), files(d, config.open_files_max) {}

  port::Disk& disk;
  const StoreConfig config;
  StoreIdentity identity;
  StoreMetrics metrics;
  disklog::FileCache files;
  record::Scratch scratch;
  BufferPool buffers{pooled_bytes_max};  // of pending chunks
  RecentBatches::Budget recent{buffers};

  std::vector<PartitionLog*> dirty;              // with pending chunks, each once
  std::map<PartitionId, PartitionLog*> unsaved;  // hold something that no checkpoint covers
  std::set<PartitionId> retain_soon;             // retention has work that should not wait for the next maintenance
  std::vector<disklog::MetaEntry> pending_meta;
  std::vector<std::string> doomed;  // files and directories to go once pending_meta is durable
  std::uint64_t pending_bytes = 0;
  std::uint64_t last_change = 0;     // number of the latest MetaEntry
  std::uint64_t durable_change = 0;  // number of the latest one that a finished round has written
  std::uint64_t appends = 0;         // counts pending chunks
  bool full = false;
  std::function<Status(std::string_view)> require_feature;  // Store::require_feature
  std::function<void(Error)> fail;                          // the disk failed: the end

  template <class Change>
  void change(const PartitionId& partition, const Change& what) {
    pending_meta.push_back(disklog::pack(partition, ++last_change, what));
  }
  // Whether `bytes` more may be taken from the disk.
  bool has_room(std::uint64_t bytes, Purpose purpose = Purpose::data) {
    const auto free = disk.free_bytes();
    if (!free) return false;
    metrics.free_bytes.set(static_cast<std::int64_t>(*free));
    // Deleting must work with the space of ReserveDisk alone, however large the reserve is.
    const std::uint64_t reserve = purpose >= Purpose::retention
                                      ? std::min(config.free_bytes_min, 2 * disklog::ReserveDisk::bytes_max)
                                      : config.free_bytes_min;
    return *free >= bytes + reserve / static_cast<std::uint64_t>(purpose);
  }
  // Measures the free space and updates `full`.
  void watch_space();
  // The error where has_room(bytes) is false.
  Error no_room(std::string_view what, std::uint64_t bytes) const {
    constexpr double mib = 1 << 20;
    return {Code::full,
            fmt::format("{}: the disk has {:.1f} MiB free and {:.1f} MiB are needed; {:.1f} MiB of that stay "
                        "free for deletion (disk_reserve)",
                        what, static_cast<double>(metrics.free_bytes.value()) / mib,
                        static_cast<double>(bytes + config.free_bytes_min) / mib,
                        static_cast<double>(config.free_bytes_min) / mib)};
  }
  // Of something that was stamped with the time of day.
  std::int64_t age_ms(std::int64_t stamp_ms, WallMillis wall) const {
    return without_jumps(config.clock_jumps, WallMillis{stamp_ms}, wall).value() - stamp_ms;
  }
  void set_full(bool now_full) {
    full = now_full;
    metrics.full.set(now_full ? 1 : 0);
  }
};

}  // namespace edgelog::broker
