#pragma once
// What the later versions of a request ask for. A worker ignores a version that it does not know, so it never calls a
// request done of which it has obeyed only a part.
#include "lake/requests/request.h"

namespace edgelog::lake {

// Of `edgelog lake erase`. The lake also drops the events that arrived before the request and are delivered after it.
inline constexpr int late_version = 5;
// Of `edgelog erase`. The list of devices and the tables that sinks have created obey it too.
inline constexpr int everywhere_version = 6;

}  // namespace edgelog::lake
