#pragma once
// Tries the other end of a connector before it joins its group. Without that, a connector that has no topic yet, or
// stands by, would report no fault although its address or password is wrong. None of these sends an event.
#include <atomic>

#include "connect/port/table_reader.h"
#include "connect/worker/settings.h"

namespace edgelog::connect {

// Connects and sends no request, since a webhook may act on any. So its login stays untried.
Status reach_webhook(const SinkConfig& config, const std::atomic<bool>& stop);
// Writes no points, which tries the login and the database's name.
Status reach_line_protocol(const SinkConfig& config, const std::atomic<bool>& stop);
// Reads at most one row. The worker that copies the table reports what is wrong with the table itself.
Status reach_table(TableReader& table);

}  // namespace edgelog::connect
