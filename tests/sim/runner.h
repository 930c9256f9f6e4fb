#pragma once
// Runs many seeds of a kind in several processes, so that an ASSERT in one seed ends that seed alone.
#include <chrono>
#include <cstdint>

#include "tests/sim/kind.h"

namespace edgelog::sim {

struct Range {
  std::uint64_t from, to;  // both included
};
// A seed that takes more processor time counts as endless. Most take less than a second.
inline constexpr std::chrono::milliseconds default_seed_time_max = std::chrono::minutes(5);

// Exit code: 0 all held and every kind of fault and check happened (from 500 seeds on), else 1.
int run_range(const Kind& kind, Range range, unsigned jobs,
              std::chrono::milliseconds seed_time_max = default_seed_time_max);
// The same for seeds from a random one on, which it prints. It begins no seed after `time`.
int run_new_seeds(const Kind& kind, std::chrono::seconds time, unsigned jobs);
// One seed, with its trace to stdout if asked for; a failure prints seed, commit and the end of the trace.
int run_seed(const Kind& kind, std::uint64_t seed, bool trace);
// The same seed twice gives the same trace.
int run_twice(const Kind& kind, std::uint64_t seed);

}  // namespace edgelog::sim
