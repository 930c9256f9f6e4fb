#pragma once
// A building's total: when each of its meters counts, and which bars cannot be trusted. Pure.
#include "ops/adapters/local_times.h"
#include "ops/use/use.h"

namespace edgelog::ops::use {

// Sets the `service` and the `returns` of each member from its days, and from the meters that take over. If there are
// several members, call it after find_lifetimes().
void plan_service(std::span<MeterUse> members, const MomentsOfLocal& zone, std::int64_t now_ms);
// After read_use(). Adds the remarks "missing" and "undecided" to the members' bars.
void check_total(std::span<MeterUse> members);

// One bar of several meters with the same spans and field, in the unit for people.
struct Total {
  std::optional<double> used;
  bool in_doubt = false;
  bool lacks_meter = false;     // One of them should have a reading in it, and has none.
  bool skips_replaced = false;  // It has a replacement whose readings are unknown.
  bool is_undecided = false;    // Two of them may measure the same.
};
Total total_of(std::span<const MeterUse> members, std::size_t bar);

}  // namespace edgelog::ops::use
