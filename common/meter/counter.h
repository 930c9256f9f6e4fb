#pragma once
// Turns the readings of one meter into consumption, for queries and the console alike. A rise counts unless the next
// three readings take it back. README.md has the invariants, and docs/reference/sql.md has examples. Pure.
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "common/meter/replacement.h"

namespace edgelog::meter {

// A period needs so many earlier readings other than 0, and at most as many zeros among them.
inline constexpr std::size_t history = 12;
// So many later readings can take a rise back.
inline constexpr std::size_t confirmations = 3;

struct Reading {
  std::int64_t time_ms = 0;
  double value = 0;
};

enum class Doubt : std::uint8_t {
  none,
  first_reading,  // Nothing says what was used before it.
  huge_rise,      // It is counted, but may be another meter.
  unconfirmed,    // The readings end before they show what this one was. It is not counted yet.
  fall,           // The meter was replaced or started again, so some use may be missing.
  correction,     // It takes back what an earlier period has counted.
  overlap,        // Only a share of an interval counts, because the counter covers the rest.
};

struct Step {
  std::optional<double> used = {};  // since the last reading that counted
  Doubt doubt = Doubt::none;

  bool in_doubt() const { return doubt != Doubt::none; }
};

// Gives one step for each reading from `first_own` on. Times ascend, and values are finite. The readings before
// `first_own` are those of a closed period: what a later reading changes about them goes to that later reading's step.
// The end of the name `field` tells the unit.
std::vector<Step> steps_of(std::span<const Reading> readings, std::size_t first_own, std::string_view field,
                           std::span<const Replacement> replacements = {});

}  // namespace edgelog::meter
