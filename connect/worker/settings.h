#pragma once
// What the file says: the log, and every connector.
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "common/config/quantity.h"
#include "common/config/table.h"
#include "lake/catalog/settings.h"
#include "lake/settings/settings.h"

namespace edgelog::connect {

// kinds.cc lists the URLs. The password is in a file, never in the URL.
struct DatabaseSettings {
  std::string url, password_file;
  bool sqlite() const { return url.starts_with("sqlite:"); }
  std::string path() const { return url.substr(7); }  // of SQLite's file
};

struct SinkConfig {
  std::string name;
  std::vector<std::string> topics;
  DatabaseSettings database;  // or
  std::string webhook, proxy, headers_file, format = "json";
  std::string table, key_column = "key", time_column = "at", misfits_column = "misfits";
  bool latest = false, add_columns = true, unwrap = false, blame_records = false;
  bool keeps_history = false;       // the file says rows = "all"
  std::optional<bool> device_time;  // nothing: only in tables that the sink has created
  std::string time_zone;            // of the columns that have none; may be empty
  std::vector<std::string> on_create;
  std::int64_t batch = 10'000;
  Duration linger = milliseconds(50);
  Duration timeout = seconds(10);
};

struct SourceConfig {
  std::string name;
  DatabaseSettings database;
  std::string table, key, topic;
  bool changes = false;  // reads the database's own log of changes, instead of comparing
  Duration every = seconds(5);
};

struct ConnectConfig {
  std::vector<std::string> brokers{"127.0.0.1:9092"};
  std::string admin = "127.0.0.1:8083";
  config::Endpoint admin_endpoint;
  std::string announce, kafka_config;
  std::string file;  // that --config names
  std::string pipeline_ca_file, connections, data = "/var/lib/edgelog-connect";
  std::vector<std::pair<std::string, std::string>> kafka;  // librdkafka's properties
  std::vector<SinkConfig> sinks;
  std::vector<SourceConfig> sources;
  std::vector<lake::Settings> lakes;
  std::map<std::string, catalog::Settings> catalogs;  // by the name of their lake
  std::optional<std::string> removes;                 // --remove-source
  bool checks = false;                                // --check-config: try everything, change nothing
};

// Adds a [sink.NAME] or a [source.NAME]. `connection` has the keys that say where its other end is; in a worker's own
// file, that is `table` itself. What is wrong is refused in the tables.
void read_connector(const std::string& kind, const std::string& name, const config::Table& table,
                    const config::Table& connection, ConnectConfig& config);

// The code to exit with, if the program shall not run.
std::optional<int> read_config(int argc, const char* const* argv, ConnectConfig& config);

}  // namespace edgelog::connect
