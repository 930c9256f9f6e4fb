#include "connect/worker/connectors.h"

#include <fmt/ranges.h>

#include "common/io/loop.h"
#include "common/rdkafka/reader.h"
#include "common/rdkafka/writer.h"
#include "connect/adapters/http_webhook.h"
#include "connect/adapters/postgres_changes.h"
#include "connect/adapters/postgres_store.h"
#include "connect/adapters/postgres_table.h"
#include "connect/adapters/sqlite_store.h"
#include "connect/adapters/sqlite_table.h"
#include "connect/sink/sink.h"
#include "connect/sink/webhook_sink.h"
#include "connect/source/changes.h"
#include "connect/source/source.h"

namespace edgelog::connect {
namespace {

Status run_sink(const rdkafka::KafkaSettings& kafka, const SinkConfig& config, Report& report,
                const std::atomic<bool>& stop) {
  auto writer = rdkafka::KafkaWriter::open(kafka);
  if (!writer) return std::move(writer).error();
  auto reader = rdkafka::KafkaReader::open(kafka, "connect-" + config.name, config.topics);
  if (!reader) return std::move(reader).error();
  DeadLetters dead_letters(**writer, config.name);
  if (!config.webhook.empty()) {
    HttpWebhook webhook(config.webhook, config.headers_file, config.timeout);
    WebhookSink sink(config.name, config.topics.front(), **reader, dead_letters, webhook, report, io::boottime_now);
    sink.run(stop);
    return Ok{};
  }
  const auto store = make_store(config);
  Sink sink(sink_settings(config), **reader, dead_letters, *store, report, io::boottime_now);
  sink.run(stop);
  return Ok{};
}

Status run_changes(const rdkafka::KafkaSettings& kafka, const SourceConfig& config, Report& report,
                   const std::atomic<bool>& stop) {
  auto writer = rdkafka::KafkaWriter::open(kafka, {{"enable.gapless.guarantee", "true"}, {"message.timeout.ms", "0"}});
  if (!writer) return std::move(writer).error();
  TRY((*writer)->ensure_topic(config.topic, true));
  auto reader = rdkafka::KafkaReader::open_alone(kafka);
  if (!reader) return std::move(reader).error();
  const auto table = make_table(config);
  PostgresChanges log({config.database.url, config.database.password_file}, config.name, config.table, config.key);
  return Changes(config.name, config.topic, **reader, **writer, log, *table, report).run(stop);
}

Status run_source(const rdkafka::KafkaSettings& kafka, const SourceConfig& config, Report& report,
                  const std::atomic<bool>& stop) {
  if (config.changes) return run_changes(kafka, config, report, stop);
  auto writer = rdkafka::KafkaWriter::open(kafka);
  if (!writer) return std::move(writer).error();
  TRY((*writer)->ensure_topic(config.topic, true));
  auto reader = rdkafka::KafkaReader::open(kafka, "connect-" + config.name, {config.topic});
  if (!reader) return std::move(reader).error();
  const auto table = make_table(config);
  Source source({config.name, config.topic, config.every}, **reader, **writer, *table, report, io::boottime_now);
  source.run(stop);
  return Ok{};
}

template <class Settings>
Settings store_settings(const SinkConfig& config) {
  TableRules rules;
  rules.key = config.key_column;
  rules.at = config.time_column;
  rules.misfits = config.misfits_column;
  rules.add_columns = config.add_columns;
  return {config.name, config.latest, config.on_create, rules};
}

}  // namespace

// The rest of a webhook's URL may be a secret.
std::string server_of(const std::string& url) { return url.substr(0, url.find('/', url.find("://") + 3)); }

SinkSettings sink_settings(const SinkConfig& config) {
  SinkSettings settings;
  settings.name = config.name;
  settings.topics = config.topics;
  settings.table = config.table;
  settings.latest = config.latest;
  settings.batch_records = static_cast<std::size_t>(config.batch);
  settings.linger = config.linger;
  return settings;
}

std::unique_ptr<TableReader> make_table(const SourceConfig& config) {
  if (config.database.sqlite()) return std::make_unique<SqliteTable>(config.database.path(), config.table, config.key);
  return std::make_unique<PostgresTable>(PostgresSettings{config.database.url, config.database.password_file},
                                         config.table, config.key);
}

std::unique_ptr<TableStore> make_store(const SinkConfig& config) {
  if (config.database.sqlite())
    return std::make_unique<SqliteStore>(config.database.path(), store_settings<SqliteStore::Settings>(config));
  return std::make_unique<PostgresStore>(PostgresSettings{config.database.url, config.database.password_file},
                                         store_settings<PostgresStore::Settings>(config));
}

Connectors make_connectors(const ConnectConfig& config, http::Readiness& readiness) {
  const rdkafka::KafkaSettings kafka{config.brokers, config.kafka, "edgelog-connect"};
  Connectors connectors;
  for (const SinkConfig& sink : config.sinks) {
    connectors.push_back(std::make_unique<Connector>(
        "sink", sink.name, fmt::format("{}", fmt::join(sink.topics, ", ")),
        sink.webhook.empty() ? sink.database.url : server_of(sink.webhook),
        [kafka, sink](Report& report, const std::atomic<bool>& stop) { return run_sink(kafka, sink, report, stop); },
        readiness));
  }
  for (const SourceConfig& source : config.sources)
    connectors.push_back(std::make_unique<Connector>(
        "source", source.name, source.table, source.topic,
        [kafka, source](Report& report, const std::atomic<bool>& stop) {
          return run_source(kafka, source, report, stop);
        },
        readiness));
  return connectors;
}

}  // namespace edgelog::connect
