#pragma once
// A query or connector that runs, but needs its operator's attention, begins the reason of its state with this.
#include <string_view>

namespace edgelog::text {

inline constexpr std::string_view job_warning = "warning: ";

}  // namespace edgelog::text
