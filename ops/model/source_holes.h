#pragma once
// The latest holes in devices' numbers, less the numbers that have arrived since. A reader of edgelog.gaps leaves these
// records here, and counts what is open when it is asked. Pure.
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/ids.h"

namespace edgelog::ops {

class Object;

class SourceHoles {
 public:
  static constexpr std::size_t holes_max = 4096;

  struct Hole {
    std::string agent, input;
    std::int64_t sender = 0;   // No other site can deny the loss.
    std::uint64_t source = 0;  // a digest of its agent, input, device and incarnation
    std::int64_t at_ms = 0;
    std::vector<std::pair<std::int64_t, std::int64_t>> missing;  // the first and last number of each range

    std::int64_t events() const;
  };

  // False: the record is neither such a hole nor an arrival, so the caller counts it.
  bool take(const std::string& agent, ProducerId producer, const Object& gap, std::int64_t at_ms);
  // Call it after take(). The oldest hole beyond the limit counts as lost for good.
  std::optional<Hole> take_excess();
  const std::deque<Hole>& open() const { return holes_; }

 private:
  std::deque<Hole> holes_;  // the oldest first
};

}  // namespace edgelog::ops
