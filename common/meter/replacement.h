#pragma once
// What somebody has recorded about the exchange of a meter.
#include <cstdint>
#include <optional>
#include <vector>

namespace edgelog::meter {

// The readings are in the unit of the counter's field.
struct Replacement {
  std::int64_t at_ms = 0;  // Readings from this time on are the new meter's.
  std::optional<double> old_last = {}, new_first = {};

  bool operator==(const Replacement&) const = default;
};

// By ascending time.
using Replacements = std::vector<Replacement>;

}  // namespace edgelog::meter
