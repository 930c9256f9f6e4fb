#include "connect/worker/settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>

#include "common/config/flags.h"
#include "common/config/kafka.h"
#include "common/config/settings.h"
#include "common/rdkafka/client.h"
#include "connect/worker/kinds.h"
#include "ops/adapters/erasing_login.h"
#include "ops/adapters/local_times.h"
#include "ops/adapters/worker_announcer.h"
#include "ops/pipeline/connectors.h"
#include "ops/pipeline/subscription.h"

namespace edgelog::connect {
namespace {

// PostgreSQL cuts a name after 63 characters; ours begins with edgelog_.
constexpr std::size_t slot_name_max = 55;

constexpr const char* sample = R"TOML(
# [kafka]                                  # any property of librdkafka; a secret's name ends in _file
# "security.protocol" = "sasl_ssl"
# "sasl.password_file" = "/run/secrets/kafka"

# [sink.climate]                           # topic -> PostgreSQL, MySQL, MariaDB or SQLite, exactly once
# topics = ["climate"]
# database = "postgresql://edgelog@db/building"    # or "sqlite:/var/lib/edgelog-connect/building.db"
#                                          # or "mysql://edgelog@db/building?ssl-ca=/etc/edgelog/db-ca.pem"
# password_file = "/run/secrets/building"
# rows = "latest"                          # one row per key; default: one per record, with a query's corrections
#                                          # applied; "all": also corrections are further rows
# table = "climate"                        # default: the topic's name
# key_column = "key"
# time_column = "at"
# misfits_column = "misfits"               # JSON of the fields that did not fit their column
# time_zone = "Europe/Berlin"              # of your DATETIME or timestamp columns, for fields that have a zone
# add_columns = true                       # for new fields; false: they are misfits
# device_time = true                       # add edgelog_time and edgelog_clock; default: to new tables only
#                                          # false: new tables also lack site, device and event_time
# envelope = "none"                        # "kafka-connect": unwrap {"schema": ..., "payload": ...}
# if_all_refused = "wait"                  # "dead-letter": give records up even if the table accepts none
# on_create = ["CREATE INDEX ON {table} (at)"]     # SQL that runs once, when the table was created
# batch = 10000                            # records per transaction at most; with rows = "latest" 30000
# linger = "50ms"                          # how long a batch waits for more records

# [sink.alarms]                            # topic -> webhook, at least once, in order
# topics = ["alarms"]
# url = "https://hooks.example.org/alarms"
# headers_file = "/run/secrets/alarm-headers"      # "Name: value" lines, such as an Authorization
# timeout = "10s"
# proxy = "http://proxy.example.org:3128"          # without it the sink connects directly, whatever https_proxy says

# [sink.charts]                            # topic -> InfluxDB 1 or 2, or VictoriaMetrics
# topics = ["climate"]
# url = "http://db:8086/write?db=building"         # or "http://db:8086/api/v2/write?org=acme&bucket=building"
# format = "influxdb"                      # "victoriametrics": the same without text; "json": a webhook

# [lake.buildings]                         # topics -> Iceberg tables of Parquet files, exactly once
# topics = ["climate", "doors"]
# url = "/var/lib/edgelog-connect/lake"    # or "s3://acme/lake", with the next five
# endpoint = "https://s3.example.org"      # default: Amazon's
# region = "us-east-1"
# credentials_file = "/run/secrets/lake"
# credentials_command = "aws configure export-credentials"    # instead of the file, for keys that expire
# ca_file = "/etc/edgelog/s3-ca.pem"       # default: the system's authorities
# columns = { badge = "long" }             # or "double", "string", "boolean"; default: by the first value
# commit_every = "60s"                     # how soon new rows are visible
# history = "30m"                          # how long replaced files stay for queries that are running
# retention = "730d"                       # counts from when the lake stored a row; default: unlimited
# tables.doors.retention = "90d"           # for one table; also "unlimited"
# union_read = false                       # true: the console and `edgelog query` read the tables too; needs the catalog
# keep_free = "5GiB"                       # with less room on the folder's disk, the lake pauses; default: no limit
# start_over = []                          # for a recreated topic, the word that the status names

# [lake.buildings.catalog]                 # a read-only Iceberg REST catalog, for analysts on other machines
# listen = "0.0.0.0:8181"                  # default: loopback, which needs no certificate
# url = "https://log.example.org:8181"     # how analysts reach it
# certificate_file = "/etc/edgelog/connect/catalog.pem"
# key_file = "/etc/edgelog/connect/catalog.key"
# ca_file = "/etc/edgelog/kafka-ca.pem"    # a private authority, which the console hands to analysts
# tokens_file = "/etc/edgelog/connect/catalog.tokens"    # one token a line, optionally followed by its topics
# serve_files = true                       # false: readers go to the bucket, with keys of their own

# [source.rooms]                           # table -> topic, kept up to date
# database = "postgresql://edgelog@db/building"    # or "mysql://...", "mariadb://..." or "sqlite:..."
# password_file = "/run/secrets/building"
# table = "public.rooms"
# key = "{site}/{device}"                  # default: the primary key
# topic = "rooms"                          # default: the source's name; made if missing, compacted
# mode = "compare"                         # "changes": PostgreSQL's logical replication, every change in order
# every = "5s"                             # how often "compare" reads the table
)TOML";

bool valid_name(std::string_view name) {
  return !name.empty() && name.size() <= 100 && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  });
}

// A generated password may have a slash, and what precedes that is no port.
bool ends_in_password(std::string_view authority) {
  const std::size_t colon = authority.find_last_of(":],@");
  if (colon == std::string_view::npos || authority[colon] != ':') return false;
  return authority.find_first_not_of("0123456789", colon + 1) != std::string_view::npos;
}

// user:password@ in a URL ends up in process lists, logs and repositories. A refusal names the setting to use instead,
// since it shows the value of the one it names.
bool has_password(std::string_view url) {
  const std::size_t begin = url.find("://");
  if (begin == std::string_view::npos) return false;
  std::string_view authority = url.substr(begin + 3);
  const std::size_t slash = authority.find('/');
  if (!ends_in_password(authority.substr(0, slash))) authority = authority.substr(0, slash);
  const std::size_t at = authority.rfind('@');
  return (at != std::string_view::npos && authority.substr(0, at).find(':') != std::string_view::npos) ||
         url.find("password=") != std::string_view::npos;
}

DatabaseSettings read_database(const config::Table& table) {
  DatabaseSettings database{table.required_text("database"), table.file("password_file")};
  const std::string& url = database.url;
  if (url.empty()) return database;
  const DatabaseKind* const kind = database_kind(url);
  if (has_password(url) && !database.sqlite()) {
    table.refuse("password_file", "a file with the password, and none in the URL");
  } else if (kind == nullptr || url == "sqlite:") {
    std::vector<std::string_view> examples;
    for (const DatabaseKind& known : database_kinds()) examples.push_back(known.example);
    table.refuse("database", fmt::format("{}", fmt::join(examples, " or ")));
  } else if (const Status checked = kind->check_url == nullptr ? Ok{} : kind->check_url(url); !checked) {
    table.refuse("", "a database URL with " + checked.error().what);
  }
  return database;
}

void read_webhook(const config::Table& table, SinkConfig& sink) {
  sink.webhook = table.required_text("url");
  std::vector<std::string> formats;
  for (const FormatKind& known : format_kinds()) formats.emplace_back(known.name);
  sink.format = table.choice("format", sink.format, formats);
  if (const FormatKind* kind = format_kind(sink.format); kind != nullptr && !has_scheme(sink.webhook, kind->schemes))
    table.refuse("url", kind->example);
  else if (has_password(sink.webhook))
    table.refuse("headers_file", "a file with an Authorization header, and no password in the URL");
  sink.proxy = table.text("proxy", "");
  if (!sink.proxy.empty() && !sink.proxy.starts_with("http://") && !sink.proxy.starts_with("https://"))
    table.refuse("proxy", "http://HOST:PORT or https://HOST:PORT");
  sink.headers_file = table.file("headers_file");
  sink.timeout = table.duration("timeout", sink.timeout);
  if (const std::size_t at = sink.webhook.find("precision=");
      sink.format != "json" && at != std::string::npos && !sink.webhook.substr(at).starts_with("precision=n"))
    table.refuse("format", "\"json\", or a url without precision=, because times are sent in nanoseconds");
}

SinkConfig read_sink(const std::string& name, const config::Table& table, const config::Table& connection) {
  SinkConfig sink;
  sink.name = name;
  sink.topics = table.texts("topics", {});
  if (sink.topics.empty()) table.refuse("topics", "a list of topics, such as [\"climate\"]");
  if (std::set(sink.topics.begin(), sink.topics.end()).size() < sink.topics.size())
    table.refuse("topics", "a list that names each topic once");
  if (connection.has("url")) {
    read_webhook(connection, sink);
    return sink;
  }
  sink.database = read_database(connection);
  sink.table = table.text("table", "");
  sink.latest = table.choice("rows", "all", {"all", "latest"}) == "latest";
  sink.keeps_history = table.has("rows") && !sink.latest;
  sink.key_column = table.text("key_column", sink.key_column);
  sink.time_column = table.text("time_column", sink.time_column);
  sink.misfits_column = table.text("misfits_column", sink.misfits_column);
  sink.time_zone = table.text("time_zone", "");
  if (table.has("time_zone") && !ops::moments_in_zone(sink.time_zone))
    table.refuse("time_zone", "the name of a zone, such as \"Europe/Berlin\" or \"UTC\"");
  sink.add_columns = table.boolean("add_columns", true);
  if (table.has("device_time")) sink.device_time = table.boolean("device_time", true);
  sink.unwrap = table.choice("envelope", "none", {"none", "kafka-connect"}) != "none";
  sink.blame_records = table.choice("if_all_refused", "wait", {"wait", "dead-letter"}) != "wait";
  for (const std::string& target : sink.table.empty() ? sink.topics : std::vector{sink.table})
    if (const std::string plain = target.substr(target.find('.') + 1);
        plain == "edgelog_offsets" || plain == "edgelog_tables")
      table.refuse("table", fmt::format("another name than {}, which the sink keeps for itself", plain));
  sink.on_create = table.texts("on_create", {});
  // With "latest" the database writes one row per key and batch, so a backlog costs it less in larger batches.
  sink.batch = table.integer("batch", sink.latest ? 3 * sink.batch : sink.batch, {1, 100'000});
  sink.linger = table.duration("linger", sink.linger);
  return sink;
}

SourceConfig read_source(const std::string& name, const config::Table& table, const config::Table& connection) {
  SourceConfig source;
  source.name = name;
  source.database = read_database(connection);
  constexpr std::string_view scheme = "sqlite:";
  if (std::string& url = source.database.url; source.database.sqlite())
    url = fmt::format("{}{}", scheme, connection.locate(url.substr(scheme.size())));
  source.table = table.required_text("table");
  source.key = table.text("key", "");
  source.topic = table.text("topic", name);
  source.changes = table.choice("mode", "compare", {"compare", "changes"}) == "changes";
  if (const DatabaseKind* kind = database_kind(source.database.url)) {
    if (kind->make_table == nullptr) table.refuse("", "a database that can be a source");
    if (source.changes && !kind->no_changes.empty())
      table.refuse("mode", fmt::format("\"compare\": {}", kind->no_changes));
  }
  source.every = table.duration("every", source.every);
  if (source.every < milliseconds(100)) table.refuse("every", "a duration of at least 100ms");
  return source;
}

void check_connector_name(const std::string& name, const config::Table& table) {
  if (!valid_name(name)) table.refuse("", "a name of 1 to 100 characters of a-z, 0-9, _ and -");
}

std::string slot_of(std::string name) {
  std::ranges::replace(name, '-', '_');
  return name;
}

Status read_connectors(const config::Table& root, ConnectConfig& config) {
  for (const char* kind : {"sink", "source"})
    for (const auto& [name, table] : root.named_tables(kind)) read_connector(kind, name, table, table, config);
  std::set<std::string> places;
  for (const auto& [name, table] : root.named_tables("lake")) {
    check_connector_name(name, table);
    const lake::Settings& lake = config.lakes.emplace_back(lake::read_settings(name, table));
    const std::string place = lake.store.endpoint + lake.store.url.substr(0, lake.store.url.find_last_not_of('/') + 1);
    if (!places.insert(place).second) table.refuse("url", "a place of its own: another lake is kept there");
    if (auto served = catalog::read_settings(table.table("catalog"), lake.union_read))
      config.catalogs[name] = std::move(*served);
  }
  TRY(config::read_kafka(root.table("kafka"), config.kafka));
  return rdkafka::check_properties(config.kafka);
}

// --remove-source is a command and not a setting: it must not be possible in the file.
std::vector<const char*> without_removal(int argc, const char* const* argv, ConnectConfig& config) {
  std::vector<const char*> rest;
  for (int i = 0; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "--config" && i + 1 < argc) config.file = argv[i + 1];
    if (word.starts_with("--config=")) config.file = word.substr(word.find('=') + 1);
    if (word == "--remove-source")
      config.removes = i + 1 < argc && !config::looks_like_flag(argv[i + 1]) ? argv[++i] : "";
    else if (word.starts_with("--remove-source="))
      config.removes = word.substr(word.find('=') + 1);
    else
      rest.push_back(argv[i]);
  }
  return rest;
}

}  // namespace

void read_connector(const std::string& kind, const std::string& name, const config::Table& table,
                    const config::Table& connection, ConnectConfig& config) {
  check_connector_name(name, table);
  if (kind == "sink") return config.sinks.push_back(read_sink(name, table, connection));
  SourceConfig source = read_source(name, table, connection);
  const auto shares_slot = [&](const SourceConfig& other) {
    return other.changes && slot_of(other.name) == slot_of(name);
  };
  if (source.changes && (name.size() > slot_name_max || std::ranges::any_of(config.sources, shares_slot)))
    table.refuse("", fmt::format("a name of at most {} characters that differs from the other sources' in more than - "
                                 "and _: it names a replication slot",
                                 slot_name_max));
  config.sources.push_back(std::move(source));
}

std::optional<int> read_config(int argc, const char* const* argv, ConnectConfig& config) {
  config::Settings settings(
      {"edgelog-connect",
       "Copies topics to databases, webhooks and Iceberg tables, and tables to topics.",
       {"edgelog-connect --config connect.toml",
        "edgelog-connect --config connect.toml --check-config   tries log and databases, and "
        "changes neither",
        "edgelog-connect --config connect.toml --remove-source NAME   drops its replication slot and publication",
        "edgelog-connect --print-config > connect.toml           every setting, with examples"}});
  settings.add("brokers", config.brokers, "host:port of the log's brokers, one is enough", "where ./run up has them");
  settings.add("admin", config.admin, "host:port of the status page, /readyz and /metrics",
               "loopback: safe by default");
  settings.add("announce", config.announce, ops::announce_meaning, ops::announce_reason);
  settings.check([&] { return ops::check_announced_name(config.announce); });
  settings.add("kafka_config", config.kafka_config, "a TOML file whose [kafka] table has TLS and login for the brokers",
               "programs can share one; its properties replace those of the own [kafka] table");
  settings.add("pipeline_ca_file", config.pipeline_ca_file, pipeline::ca_file_meaning, pipeline::ca_file_reason);
  config.connections = pipeline::connections_folder;
  settings.add("connections", config.connections, "directory with a NAME.toml for each connection of the pipeline",
               "beside the other configuration");
  settings.add("data", config.data, "directory for the pipeline's last good definition", "where the service has it");
  settings.nested(sample, [&](const config::Table& root) { return read_connectors(root, config); });
  settings.check([&]() -> Status {
    if (config.sinks.empty() && config.sources.empty() && config.lakes.empty() && config.pipeline_ca_file.empty())
      return Error{
          Code::invalid,
          "expected at least one [sink.NAME] or [source.NAME], or a [lake.NAME]: --print-config shows examples"};
    const auto admin = config::parse_endpoint(config.admin);
    if (!admin) return Error{Code::invalid, fmt::format("admin: {}", admin.error().what)};
    config.admin_endpoint = *admin;
    if (config.kafka_config.empty()) return Ok{};
    TRY(config::read_kafka_file(config.kafka_config, config.kafka));
    return rdkafka::check_properties(config.kafka);
  });
  settings.check([&] { return config.sinks.empty() ? Ok{} : ops::check_login_obeys_erasures("a sink", config.kafka); });
  const auto arguments = without_removal(argc, argv, config);
  const auto code = settings.start(static_cast<int>(arguments.size()), arguments.data());
  config.checks = code == 0 && settings.checked();
  return config.checks ? std::nullopt : code;
}

}  // namespace edgelog::connect
