#pragma once
// Every kind of sink and source. kinds.cc has one row for each, from which the settings, the worker and --check-config
// know it.
#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/port/erasures.h"
#include "connect/port/log.h"
#include "connect/port/replays.h"
#include "connect/port/report.h"
#include "connect/port/table_reader.h"
#include "connect/port/table_store.h"
#include "connect/sink/dead_letters.h"
#include "connect/worker/settings.h"

namespace edgelog::connect {

// What the setting `database` can name. Its sink writes each record exactly once.
struct DatabaseKind {
  std::vector<std::string_view> schemes;  // how its URLs begin
  std::string_view example;               // of a URL, for messages
  std::unique_ptr<TableStore> (*make_store)(const DatabaseSettings&, StoreSettings);
  // nullptr if it cannot be a source.
  std::unique_ptr<TableReader> (*make_table)(const SourceConfig&, Gauge& retained_wal) = nullptr;
  // Why mode = "changes" is impossible; empty for PostgreSQL.
  std::string_view no_changes = "this database is only polled";
  // Its error says what was expected, and quotes nothing of the URL.
  Status (*check_url)(std::string_view) = nullptr;
};

// What a running sink works with. Its reader is a member of the sink's group.
struct SinkPorts {
  LogReader& reader;
  DeadLetters& dead_letters;
  Erasures& erasures;
  Replays& replays;
  Report& report;
  const std::atomic<bool>& stop;
};

// What the setting `format` of a sink with a `url` can name. It keeps its offsets in its group.
struct FormatKind {
  std::string_view name;
  Status (*run)(const SinkConfig&, const SinkPorts&);
  std::vector<std::string_view> schemes = {"http://", "https://"};
  std::string_view example = "http://HOST/PATH or https://HOST/PATH";
  // Tries the target without sending an event; see reach.h. nullptr if there is no way.
  Status (*reach)(const SinkConfig&, const std::atomic<bool>& stop) = nullptr;
};

std::span<const DatabaseKind> database_kinds();
std::span<const FormatKind> format_kinds();

bool has_scheme(std::string_view url, const std::vector<std::string_view>& schemes);
// Both return nullptr for what read_config() refuses.
const DatabaseKind* database_kind(std::string_view url);
const FormatKind* format_kind(std::string_view name);

}  // namespace edgelog::connect
