#pragma once
// xoshiro256** seeded by splitmix64 (Blackman and Vigna, 2018): the only source of chance in a core,
// and the same on every machine, which <random>'s distributions are not.
#include <cstdint>

#include "common/base/assert.h"

namespace edgelog {

class Prng {
 public:
  explicit constexpr Prng(std::uint64_t seed) {
    for (auto& word : state_) {
      seed += 0x9e3779b97f4a7c15;
      std::uint64_t mixed = seed;
      mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9;
      mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb;
      word = mixed ^ (mixed >> 31);
    }
  }

  constexpr std::uint64_t next() {
    const std::uint64_t result = rotate(state_[1] * 5, 7) * 9;
    const std::uint64_t shifted = state_[1] << 17;
    state_[2] ^= state_[0];
    state_[3] ^= state_[1];
    state_[1] ^= state_[2];
    state_[0] ^= state_[3];
    state_[2] ^= shifted;
    state_[3] = rotate(state_[3], 45);
    return result;
  }

  // Uniform in [0, bound); bound > 0. Lemire's multiplication without the rejection: the bias is
  // below bound / 2^64, which nothing here can see.
  constexpr std::uint64_t below(std::uint64_t bound) {
    ASSERT(bound > 0);
    return upper_product(next(), bound);
  }
  // Uniform in [low, high], both included.
  constexpr std::int64_t between(std::int64_t low, std::int64_t high) {
    ASSERT(low <= high);
    return low + static_cast<std::int64_t>(below(static_cast<std::uint64_t>(high - low) + 1));
  }
  // True in `numerator` of `denominator` draws.
  constexpr bool chance(std::uint64_t numerator, std::uint64_t denominator) { return below(denominator) < numerator; }

 private:
  static constexpr std::uint64_t rotate(std::uint64_t x, int k) { return (x << k) | (x >> (64 - k)); }
  // The upper 64 bits of a * b. Processors with 32 bits have no type for the whole product.
  static constexpr std::uint64_t upper_product(std::uint64_t a, std::uint64_t b) {
    constexpr std::uint64_t lower = 0xffffffff;
    const std::uint64_t first = (a >> 32) * (b & lower) + ((a & lower) * (b & lower) >> 32);
    const std::uint64_t second = (a & lower) * (b >> 32) + (first & lower);
    return (a >> 32) * (b >> 32) + (first >> 32) + (second >> 32);
  }
  std::uint64_t state_[4]{};
};

}  // namespace edgelog
