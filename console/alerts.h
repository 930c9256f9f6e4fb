#pragma once
// GET /api/v1/alarms and /api/v1/alerts: the open alarms, and the history of alarms and faults.
#include "common/http/server.h"
#include "ops/model/snapshot.h"

namespace edgelog::ops::console {

// Gives alarms the events that raised them.
using FetchEvents = std::function<Status(std::span<Notice>)>;

// With `values=1`, an answer names devices and values, so the request needs the right to read events.
inline bool asks_for_events(const http::Request& request) { return !request.parameter("values").empty(); }

// Writes one page of `notices` as the member `name`.
Status write_notices(Document& out, const http::Request& request, std::string_view name, const Notices& notices,
                     const FetchEvents& fetch);

}  // namespace edgelog::ops::console
