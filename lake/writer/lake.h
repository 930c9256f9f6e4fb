#pragma once
// The connector [lake.NAME]: copies topics to Iceberg tables. The worker that its group gives partition 0 writes all
// tables, and the others stand by. The tables stay whole even if two believe that they write. One thread.
#include <atomic>

#include "common/rdkafka/client.h"
#include "common/rdkafka/log.h"
#include "connect/port/report.h"
#include "lake/settings/settings.h"

namespace edgelog::lake {

// `member` belongs to group_of(settings) and is subscribed to the topics; it reads none of them. This returns when
// `stop` is set, or with the reason why neither log nor store can be used.
Status run_lake(const Settings& settings, const rdkafka::KafkaSettings& kafka, rdkafka::LogReader& member,
                connect::Report& report, const std::atomic<bool>& stop);

// For --check-config: a sentence on the store and the tables. It changes no table.
Result<std::string> try_lake(const Settings& settings);

}  // namespace edgelog::lake
