#pragma once
// What the later versions of a request ask for. A worker ignores a version that it does not know, so it never calls a
// request done of which it has obeyed only a part.
#include "erase/request/request.h"

namespace edgelog::lake {

// Of `edgelog lake erase` in 0.10. The lake also drops the events that arrived before the request and are delivered
// after it.
inline constexpr int late_version = 5;
// Of `edgelog erase`. The list of devices and the tables that sinks have created obey it too.
inline constexpr int everywhere_version = 6;
// These two are only stored. Decoding gives everywhere_version, with `has_keys_below` or with `replaced`.
inline constexpr int keys_below_version = 7, replacement_version = 8;

}  // namespace edgelog::lake
