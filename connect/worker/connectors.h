#pragma once
// Makes connectors from settings: which reader, database and writer each one gets.
#include <memory>
#include <vector>

#include "connect/adapters/postgres_changes.h"
#include "connect/port/table_reader.h"
#include "connect/port/table_store.h"
#include "connect/sink/sink.h"
#include "connect/worker/connector.h"
#include "connect/worker/settings.h"

namespace edgelog::connect {

using Connectors = std::vector<std::unique_ptr<Connector>>;

Connectors make_connectors(const ConnectConfig& config, http::Readiness& readiness);

PostgresChanges::Settings changes_settings(const SourceConfig& config);
SinkSettings sink_settings(const SinkConfig& config);
// The database of a sink, and the table of a source.
std::unique_ptr<TableStore> make_store(const SinkConfig& config);
std::unique_ptr<TableReader> make_table(const SourceConfig& config, Gauge& retained_wal);

}  // namespace edgelog::connect
