#pragma once
// The one record of edgelog.gaps that names no loss: numbers of an earlier `source_hole` have arrived after all. It has
// them as `arrived_first` and `arrived_last`, so a reader that does not know it counts no events for it.

namespace edgelog::uplink {

inline constexpr const char* late_numbers_reason = "arrived_late";

}  // namespace edgelog::uplink
