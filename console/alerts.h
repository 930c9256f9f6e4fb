#pragma once
// GET /api/v1/alarms and /api/v1/alerts: the open alarms, and the history of alarms and faults.
#include "common/http/server.h"
#include "console/visit.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops::console {

// With `values=1`, an answer names devices and values, so the request needs the right to read events.
inline bool asks_for_events(const http::Request& request) { return !request.parameter("values").empty(); }

// Writes one page of `notices`, as the member that has the name of the route.
Status write_notices(Document& out, Visit& visit, const Notices& notices);

}  // namespace edgelog::ops::console
