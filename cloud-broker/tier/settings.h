#pragma once
// How a broker uses its bucket. Operators set the first five under [remote]; tests shrink the others.
#include <cstddef>
#include <cstdint>

#include "common/base/time.h"

namespace edgelog::broker::tier {

struct Settings {
  Duration upload_interval = seconds(600);      // longest time for which a record waits for its upload
  std::uint64_t cache_bytes = 48 << 20;         // of blocks, footers and manifests
  std::uint64_t copy_bytes_per_second = 0;      // of this broker's uploads; 0: unlimited
  Duration keep_deleted = seconds(3 * 86'400);  // for which history that was set aside stays
  bool tier_new_topics = false;

  std::uint64_t block_bytes = 1 << 20;           // of batches that are compressed together
  std::uint64_t object_bytes = 64 << 20;         // of batches in one object
  std::uint64_t object_stored_bytes = 16 << 20;  // likewise, once compressed; an upload holds that much memory
  std::size_t page_entries = 1'000;
  Duration merge_period = seconds(86'400);         // the small objects of one such period become one
  Duration read_timeout = seconds(30);             // a read that fails for longer is answered with an error
  Duration retry_pause_max = seconds(10);          // between two attempts at anything
  Duration sweep_interval = seconds(86'400);       // of searches through the whole bucket for what nobody names
  Duration scrub_period = seconds(30LL * 86'400);  // in which the scrub reads all history once
  std::uint64_t scrub_bytes_per_second = 4 << 20;  // 0: no scrub
};

}  // namespace edgelog::broker::tier
