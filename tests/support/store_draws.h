#pragma once
// What a seed of the store's simulator draws at its start: the kinds of faults, and the store's settings.
#include <cstddef>
#include <cstdint>

#include "cloud-broker/partition/store.h"
#include "tests/support/sim_disk.h"

namespace edgelog::testing {

struct Weather {
  bool kills, power, within, slow, sync_fails, write_fails, fills, flips, jumps;
  Survival survival;
};

// A run that leaves out a sync must fail through that alone, so it gets only kills and power cuts.
inline Weather draw_weather(Prng& random, bool leaves_out_sync) {
  const auto one_in = [&random](std::uint64_t count) { return random.chance(1, count); };
  Weather weather{one_in(2), one_in(2), one_in(2), one_in(2), one_in(4),
                  one_in(6), one_in(4), one_in(3), one_in(4), Survival::mixed};
  weather.survival = static_cast<Survival>(random.below(3));
  if (!leaves_out_sync) return weather;
  return {.kills = one_in(2), .power = true, .within = one_in(2), .survival = Survival::nothing};
}

inline broker::StoreConfig draw_store_config(Prng& random, bool leaves_out_sync) {
  broker::StoreConfig config;
  config.node = NodeId{1};
  config.fresh[3] = std::byte{7};
  config.journal_files = static_cast<std::uint32_t>(random.between(2, 4));
  config.journal_file_bytes = 64 << 10;
  config.direct_bytes = static_cast<std::uint64_t>(random.between(100, 30'000));
  if (!leaves_out_sync && config.direct_bytes % 4 == 0) config.large_batch_bytes = 2'000;
  config.direct_partitions_max = static_cast<std::uint32_t>(random.between(1, 3));
  config.free_bytes_min = 256 << 10;
  config.open_files_max = 64;
  config.maintenance_interval = seconds(random.between(1, 60));
  config.checkpoint_idle = milliseconds(random.between(100, 5000));
  // Who commits and elects is the simulator, as a cluster would: then ends may be truncated.
  config.replicated = !leaves_out_sync && random.chance(1, 3);
  if (!leaves_out_sync && random.chance(1, 3))
    config.producer_ids_max = static_cast<std::size_t>(random.between(4, 30));
  return config;
}

}  // namespace edgelog::testing
