#pragma once
// Watches a lake from outside: how current each table is, and until when each site is complete. It compares the log
// with what the bucket holds, so it believes no writer, and every worker may run it.
#include <atomic>
#include <functional>
#include <optional>
#include <string>

#include "common/rdkafka/client.h"
#include "connect/port/report.h"
#include "lake/catalog/settings.h"
#include "lake/settings/settings.h"

namespace edgelog::catalog {

// Runs until `stop` is set or a step fails. After each round, `publish` gets a JSON object for the console.
Status survey(const lake::Settings& lake, const std::optional<Settings>& catalog, const rdkafka::KafkaSettings& kafka,
              const std::function<void(std::string)>& publish, connect::Report& report, const std::atomic<bool>& stop);

}  // namespace edgelog::catalog
