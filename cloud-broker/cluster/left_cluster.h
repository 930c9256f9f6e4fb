#pragma once
// `edgelog restore --join` leaves this file in the data directory that it has emptied. It holds the id of the broker's
// former cluster, whose other members may still be running.
#include <string_view>

namespace edgelog::broker::cluster {

inline constexpr std::string_view left_cluster_file = "left-cluster";

}  // namespace edgelog::broker::cluster
