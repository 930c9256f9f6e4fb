#include "connect/worker/connectors.h"

#include <fmt/ranges.h>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/rdkafka/reader.h"
#include "common/rdkafka/writer.h"
#include "common/worker/wait.h"
#include "connect/adapters/instance_id.h"
#include "connect/adapters/postgres_changes.h"
#include "connect/adapters/sqlite_cache.h"
#include "connect/sink/sink.h"
#include "connect/source/changes.h"
#include "connect/source/source.h"
#include "connect/worker/first_copy.h"
#include "connect/worker/kinds.h"
#include "connect/worker/lake_records.h"
#include "connect/worker/reach.h"
#include "connect/worker/sink_replays.h"
#include "connect/worker/source_topic.h"
#include "erase/sink/sink_erasures.h"
#include "lake/writer/lake.h"
#include "ops/adapters/worker_login.h"
#include "ops/adapters/zones.h"
#include "ops/kafka/workers.h"
#include "ops/model/missed_events.h"

namespace edgelog::connect {
namespace {

using rdkafka::KafkaReader;
using rdkafka::KafkaSettings;
using rdkafka::KafkaWriter;

// Runs `work` as a static member of the connector's group. Containers that share a kernel and a host name get the
// same id; the one that is fenced continues as a dynamic member.
Status as_member(const KafkaSettings& kafka, const std::string& kind, const std::string& name, const std::string& group,
                 const std::vector<std::string>& topics, const std::function<Status(KafkaReader&)>& work) {
  const InstanceId id(fmt::format("{} {} {}", kind, name, fmt::join(kafka.brokers, ",")));
  for (bool dynamic = id.text().empty();; dynamic = true) {
    KafkaSettings settings = kafka;
    if (!dynamic) settings.properties.insert(settings.properties.begin(), {"group.instance.id", id.text()});
    const auto reader = TAKE(KafkaReader::open(settings, group, topics));
    auto status = work(*reader);
    if (status || status.error().code != Code::locked || dynamic) return status;
    LOG(info, "{}: {}; joining without a group.instance.id", name, status.error().what);
  }
}

Status reach_target(const SinkConfig& config, const std::atomic<bool>& stop) {
  if (config.webhook.empty()) return make_store(config)->connect();
  const auto reach = format_kind(config.format)->reach;
  return reach == nullptr ? Ok{} : reach(config, stop);
}

// `edgelog erase` names a sink that cannot follow the requests.
std::unique_ptr<Erasures> make_erasures(const KafkaSettings& kafka, const SinkConfig& config, TableStore* store,
                                        const KafkaReader& reader, const std::atomic<bool>& stop) {
  using enum ops::SinkReport::Target;
  const auto login = ops::worker_login(kafka.brokers, kafka.properties);
  if (!login) {
    LOG(warning, "{}: cannot obey `edgelog erase` and `edgelog replay` with this kind of login: {}", config.name,
        login.error().what);
    return std::make_unique<Erasures>();
  }
  const auto without_store = config.format == "json" ? webhook : time_series;
  return std::make_unique<SinkErasures>(
      ErasingSink{config.name, config.topics, store == nullptr ? without_store : own_table, store, config.table,
                  config.latest, config.unwrap, config.database.url},
      *login, reader, stop);
}

std::unique_ptr<Replays> make_replays(const KafkaSettings& kafka, const SinkConfig& config) {
  const auto login = ops::worker_login(kafka.brokers, kafka.properties);
  return login ? std::make_unique<SinkReplays>(config.name, *login) : std::make_unique<Replays>();
}

// A login that can never report the loss must not keep the sink from the events that are left.
Status record_loss(const KafkaSettings& kafka, const ops::MissedEvents& missed) {
  const auto login = ops::worker_login(kafka.brokers, kafka.properties);
  const auto write = [&]() -> Status {
    ops::Cluster cluster(*login);
    TRY(cluster.refresh());
    return ops::put_worker_record(cluster, key_of(missed), encode(missed));
  };
  const Status written = login ? write() : login.error();
  if (written || (login && written.error().code != Code::denied)) return written;
  LOG(error, "{}: cannot report in {} that it has missed {} events of {}: {}", missed.sink, ops::workers_topic,
      missed.count, missed.topic, written.error().what);
  return Ok{};
}

Status run_sink(const KafkaSettings& kafka, const SinkConfig& config, Report& report, const std::atomic<bool>& stop) {
  report.record_loss = [kafka, sink = config.name](const std::string& topic, std::int32_t partition, std::int64_t first,
                                                   std::int64_t count) {
    return record_loss(kafka, {sink, topic, partition, first, count});
  };
  TRY(reach_target(config, stop));
  auto writer = TAKE(KafkaWriter::open(kafka));
  DeadLetters dead_letters(*writer, config.name);
  return as_member(kafka, "sink", config.name, "connect-" + config.name, config.topics, [&](KafkaReader& reader) {
    const auto store = config.webhook.empty() ? make_store(config) : nullptr;
    const auto erasures = make_erasures(kafka, config, store.get(), reader, stop);
    const auto replays = make_replays(kafka, config);
    if (store)
      return Sink(sink_settings(config), reader, dead_letters, *erasures, *replays, *store, report, io::boottime_now,
                  lake_finder(kafka))
          .run(stop);
    return format_kind(config.format)->run(config, {reader, dead_letters, *erasures, *replays, report, stop});
  });
}

// The database comes first: the owner's table is protected even while the log is down.
Status follow_changes(KafkaSettings kafka, const SourceConfig& config, Report& report, const std::atomic<bool>& stop) {
  PostgresChanges log(changes_settings(config), report.retained_wal);
  for (Status claimed = log.claim(); !claimed; claimed = log.claim()) {
    const auto& [code, reason] = claimed.error();
    if (stop || (code != Code::exists && code != Code::invalid)) return claimed;
    if (code == Code::exists) report.waiting.set(0);
    report.state(code == Code::exists ? "standby" : "waiting", reason);
    worker::wait_for(changes_settings(config).inspect_every, stop);
  }
  auto writer = TAKE(KafkaWriter::open(kafka, Outbox::writer_properties()));
  FirstCopy first_copy(kafka, config);
  first_copy.begin();
  SourceTopic topic(*writer, kafka, config, report);
  if (const auto status = topic.prepare(); !status) return Error{Code::io, status.error().what};
  // This reader never waits for new records, and its other requests queue behind a fetch.
  kafka.properties.emplace_back("fetch.wait.max.ms", "20");
  auto reader = TAKE(KafkaReader::open_alone(kafka));
  SqliteCache cache;
  Changes changes(config.name, config.topic, *reader, *writer, log, cache, report, io::boottime_now, stop);
  changes.on_copied = [&] { first_copy.complete(); };
  return changes.run();
}

// A table that is being migrated is tried again without backoff.
Status run_changes(const KafkaSettings& kafka, const SourceConfig& config, Report& report,
                   const std::atomic<bool>& stop) {
  for (;;) {
    auto status = follow_changes(kafka, config, report, stop);
    if (status || stop || (status.error().code != Code::invalid && status.error().code != Code::locked)) return status;
    report.state("waiting", status.error().what);
    worker::wait_for(milliseconds(500), stop);
  }
}

Status run_source(const KafkaSettings& kafka, const SourceConfig& config, Report& report,
                  const std::atomic<bool>& stop) {
  if (config.changes) return run_changes(kafka, config, report, stop);
  auto writer = TAKE(KafkaWriter::open(kafka, Outbox::writer_properties()));
  FirstCopy first_copy(kafka, config);
  first_copy.begin();
  SourceTopic topic(*writer, kafka, config, report);
  TRY(topic.prepare());
  const auto table = make_table(config, report.retained_wal);
  TRY(reach_table(*table));
  const auto compare = [&](LogReader& reader) {
    Source source({config.name, config.topic, config.every}, reader, *writer, *table, report, io::boottime_now, stop);
    source.on_copied = [&] { first_copy.complete(); };
    return source.run();
  };
  // In one group, a sink of the same name would compete with the source for the topic's partition.
  auto status = as_member(kafka, "source", config.name, "connect-" + config.name + ".source", {config.topic}, compare);
  if (status || status.error().code != Code::unsupported) return status;
  return Error{
      Code::unsupported,
      fmt::format("may not join the group connect-{}.source: give this user the right Read on it", config.name)};
}

Status run_lake(const KafkaSettings& kafka, const lake::Settings& settings, Report& report,
                const std::atomic<bool>& stop) {
  KafkaSettings grouped = kafka;
  grouped.properties.emplace_back("partition.assignment.strategy", "range");  // One worker gets every partition 0.
  return as_member(grouped, "lake", settings.name, lake::group_of(settings), settings.topics,
                   [&](LogReader& member) { return lake::run_lake(settings, kafka, member, report, stop); });
}

StoreSettings store_settings(const SinkConfig& config) {
  TableRules rules;
  rules.key = config.key_column;
  rules.at = config.time_column;
  rules.misfits = config.misfits_column;
  rules.local_time = ops::times_in_zone(config.time_zone, "%E4Y-%m-%dT%H:%M:%S");
  rules.add_columns = config.add_columns;
  rules.add_device_time = config.device_time.value_or(false);
  return {config.name, config.latest, config.on_create, rules};
}

}  // namespace

// The rest of a webhook's URL may be a secret.
std::string server_of(const std::string& url) {
  const std::size_t host = url.find("://") + 3;
  std::string server = url.substr(0, url.find_first_of("/?#", host));
  if (const std::size_t user = server.rfind('@'); user != std::string::npos) server.erase(host, user + 1 - host);
  return server;
}

PostgresChanges::Settings changes_settings(const SourceConfig& config) {
  return {{config.database.url, config.database.password_file, true},
          config.name,
          config.table,
          config.key,
          config.topic,
          std::min(config.every, seconds(1))};
}

SinkSettings sink_settings(const SinkConfig& config) {
  SinkSettings settings;
  settings.name = config.name;
  settings.topics = config.topics;
  settings.table = config.table;
  settings.latest = config.latest;
  settings.keeps_history = config.keeps_history;
  settings.batch_records = static_cast<std::size_t>(config.batch);
  settings.linger = config.linger;
  settings.unwrap = config.unwrap;
  settings.device_time = config.device_time.value_or(true);
  settings.blame_records = config.blame_records;
  return settings;
}

std::unique_ptr<TableReader> make_table(const SourceConfig& config, Gauge& retained_wal) {
  return database_kind(config.database.url)->make_table(config, retained_wal);
}

std::unique_ptr<TableStore> make_store(const SinkConfig& config) {
  return database_kind(config.database.url)->make_store(config.database, store_settings(config));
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
    connectors.back()->keeps_imports = !sink.latest && (sink.webhook.empty() || sink.format != "json");
  }
  for (const SourceConfig& source : config.sources)
    connectors.push_back(std::make_unique<Connector>(
        "source", source.name, source.table, source.topic,
        [kafka, source](Report& report, const std::atomic<bool>& stop) {
          return run_source(kafka, source, report, stop);
        },
        readiness));
  for (const lake::Settings& lake : config.lakes)
    connectors.push_back(std::make_unique<Connector>(
        "lake", lake.name, fmt::format("{}", fmt::join(lake.topics, ", ")), lake.store.url,
        [kafka, lake](Report& report, const std::atomic<bool>& stop) { return run_lake(kafka, lake, report, stop); },
        readiness));
  return connectors;
}

}  // namespace edgelog::connect
