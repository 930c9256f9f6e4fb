#include "connect/worker/kinds.h"

#include <algorithm>

#include "common/io/loop.h"
#include "connect/adapters/http_webhook.h"
#include "connect/adapters/mysql/address.h"
#include "connect/adapters/mysql/store.h"
#include "connect/adapters/mysql/table.h"
#include "connect/adapters/postgres_store.h"
#include "connect/adapters/postgres_table.h"
#include "connect/adapters/sqlite_store.h"
#include "connect/adapters/sqlite_table.h"
#include "connect/sink/influx_sink.h"
#include "connect/sink/webhook_sink.h"
#include "connect/worker/reach.h"

namespace edgelog::connect {
namespace {

template <class Store>
std::unique_ptr<TableStore> store_on_server(const DatabaseSettings& database, StoreSettings settings) {
  return std::unique_ptr<Store>(new Store({database.url, database.password_file}, std::move(settings)));
}

std::unique_ptr<TableStore> sqlite_store(const DatabaseSettings& database, StoreSettings settings) {
  return std::make_unique<SqliteStore>(database.path(), std::move(settings));
}

std::unique_ptr<TableReader> postgres_table(const SourceConfig& config, Gauge& retained_wal) {
  return std::make_unique<PostgresTable>(PostgresSettings{config.database.url, config.database.password_file, true},
                                         config.name, config.table, config.key, retained_wal);
}

std::unique_ptr<TableReader> mysql_table(const SourceConfig& config, Gauge&) {
  return std::make_unique<mysql::Table>(mysql::Settings{config.database.url, config.database.password_file},
                                        config.table, config.key);
}

std::unique_ptr<TableReader> sqlite_table(const SourceConfig& config, Gauge&) {
  return std::make_unique<SqliteTable>(config.database.path(), config.table, config.key);
}

Status check_mysql_url(std::string_view url) {
  TRY(mysql::parse_address(url));
  return Ok{};
}

Status run_webhook(const SinkConfig& config, const SinkPorts& ports) {
  HttpWebhook webhook(config.webhook, config.proxy, config.headers_file, config.timeout, ports.stop);
  return WebhookSink(config.name, config.topics, ports.reader, ports.dead_letters, ports.erasures, ports.replays,
                     webhook, ports.report, io::boottime_now)
      .run(ports.stop);
}

Status run_line_protocol(const SinkConfig& config, const SinkPorts& ports) {
  HttpWebhook database(config.webhook, config.proxy, config.headers_file, config.timeout, ports.stop,
                       "text/plain; charset=utf-8");
  HttpWebhook queries(query_url(config.webhook), config.proxy, config.headers_file, config.timeout, ports.stop,
                      "application/x-www-form-urlencoded");
  queries.keep_answers_up_to(4 << 20);
  return InfluxSink(config.format == "victoriametrics", queries, config.name, config.topics, ports.reader,
                    ports.dead_letters, ports.erasures, ports.replays, database, ports.report, io::boottime_now)
      .run(ports.stop);
}

}  // namespace

std::span<const DatabaseKind> database_kinds() {
  static const std::vector<DatabaseKind> kinds{
      {.schemes = {"postgresql://", "postgres://"},
       .example = "postgresql://USER@HOST/DATABASE",
       .make_store = store_on_server<PostgresStore>,
       .make_table = postgres_table,
       .no_changes = ""},
      {.schemes = {"mysql://", "mariadb://"},
       .example = "mysql://USER@HOST/DATABASE",
       .make_store = store_on_server<mysql::Store>,
       .make_table = mysql_table,
       .no_changes = "only Debezium reads the binary log of MySQL and MariaDB; see databases.md in the manual",
       .check_url = check_mysql_url},
      {.schemes = {"sqlite:"},
       .example = "sqlite:PATH",
       .make_store = sqlite_store,
       .make_table = sqlite_table,
       .no_changes = "SQLite has no log of changes"},
  };
  return kinds;
}

std::span<const FormatKind> format_kinds() {
  static const std::vector<FormatKind> kinds{
      {.name = "json", .run = run_webhook, .reach = reach_webhook},
      {.name = "influxdb", .run = run_line_protocol, .reach = reach_line_protocol},
      {.name = "victoriametrics", .run = run_line_protocol, .reach = reach_line_protocol},
  };
  return kinds;
}

bool has_scheme(std::string_view url, const std::vector<std::string_view>& schemes) {
  return std::ranges::any_of(schemes, [&](std::string_view scheme) { return url.starts_with(scheme); });
}

const DatabaseKind* database_kind(std::string_view url) {
  const auto kinds = database_kinds();
  const auto found =
      std::ranges::find_if(kinds, [&](const DatabaseKind& kind) { return has_scheme(url, kind.schemes); });
  return found == kinds.end() ? nullptr : &*found;
}

const FormatKind* format_kind(std::string_view name) {
  const auto kinds = format_kinds();
  const auto found = std::ranges::find(kinds, name, &FormatKind::name);
  return found == kinds.end() ? nullptr : &*found;
}

}  // namespace edgelog::connect
