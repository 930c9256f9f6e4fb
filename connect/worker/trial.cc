#include "connect/worker/trial.h"

#include <algorithm>
#include <set>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/rdkafka/writer.h"
#include "connect/adapters/http_webhook.h"
#include "connect/adapters/postgres_changes.h"
#include "connect/sink/sink.h"
#include "connect/source/source.h"
#include "connect/worker/connectors.h"
#include "connect/worker/trial_sink.h"
#include "lake/catalog/service.h"
#include "lake/writer/lake.h"

namespace edgelog::connect {
namespace {

int say(const std::string& name, const Error& error) {
  std::printf("%s: %s\n", name.c_str(), error.what.c_str());
  return error.code == Code::invalid || error.code == Code::full ? 2 : 1;
}

// Leaves out topics that one of `sources` is going to create.
Result<std::vector<Place>> places_of(rdkafka::KafkaReader& log, const std::vector<std::string>& topics,
                                     const std::vector<SourceConfig>& sources) {
  std::vector<Place> all;
  for (const std::string& topic : topics) {
    const auto places = log.partitions(topic);
    const auto creates = [&](const SourceConfig& source) { return source.topic == topic; };
    if (!places && places.error().code == Code::not_found && std::any_of(sources.begin(), sources.end(), creates))
      continue;
    if (!places) return places.error();
    all.insert(all.end(), places->begin(), places->end());
  }
  return all;
}

int try_sink(rdkafka::KafkaReader& log, const SinkConfig& config, const std::vector<SourceConfig>& sources) {
  auto places = places_of(log, config.topics, sources);
  if (!places) return say(config.name, places.error());
  if (!config.webhook.empty()) {
    if (const auto lines = read_header_lines(config.headers_file); !lines) return say(config.name, lines.error());
    std::printf("%s: the topics exist; nothing was sent to the webhook\n", config.name.c_str());
    return 0;
  }
  const auto store = make_store(config);
  TrialStore trial(*store);
  if (const auto status = trial.connect(); !status) return say(config.name, status.error());
  std::printf("%s:\n", config.name.c_str());
  TrialReader reader(log, std::move(*places));
  TrialWriter writer;
  DeadLetters dead_letters(writer, config.name);
  Report report;
  std::string problem;
  report.state = [&](const std::string& state, const std::string& reason) {
    if (state != "running") problem = reason;
  };
  Erasures no_erasures;
  Replays no_replays;
  Sink sink(sink_settings(config), reader, dead_letters, no_erasures, no_replays, trial, report, io::boottime_now);
  const Instant give_up = io::boottime_now() + seconds(30);
  for (bool end = reader.assigned().empty(); !end && problem.empty() && io::boottime_now() < give_up;) {
    sink.step();
    const auto at_end = reader.at_end();
    end = at_end && *at_end;
  }
  // The records decide which columns a new table has, so the tables that got none are tried last.
  for (const std::string& table : config.table.empty() ? config.topics : std::vector{config.table}) {
    if (!problem.empty()) break;
    if (const auto described = trial.describe(table, {}); !described) problem = described.error().what;
  }
  trial.disconnect();
  if (!problem.empty()) return say(config.name, {Code::invalid, problem});
  const std::uint64_t tried = report.records.value();
  if (tried == 0 && report.dead_letters.value() > 0)
    return say(config.name, {Code::invalid, "every record that was tried would go to the dead letters"});
  const std::vector<std::string> untried = store->untried();
  if (tried == 0)
    std::printf("  log and database can be reached; the topics are empty, so no record was tried\n");
  else
    std::printf("  %llu records %s\n", static_cast<unsigned long long>(tried),
                untried.empty() ? "written and rolled back" : "checked, and nothing changed");
  for (const std::string& what : untried)
    std::printf("  not tried, because this database could not take it back: %s\n", what.c_str());
  return 0;
}

// Whether a topic that exists is compacted. A missing one is not created.
int try_topic(rdkafka::KafkaReader& log, const rdkafka::KafkaSettings& kafka, const SourceConfig& config) {
  if (const auto places = log.partitions(config.topic); !places)
    return places.error().code == Code::not_found ? 0 : say(config.name, places.error());
  const auto writer = rdkafka::KafkaWriter::open(kafka);
  if (!writer) return say(config.name, writer.error());
  const auto status = (*writer)->ensure_topic(config.topic, true);
  return status ? 0 : say(config.name, status.error());
}

int try_source(const SourceConfig& config) {
  Gauge retained_wal;
  if (config.changes) {
    PostgresChanges log(changes_settings(config), retained_wal);
    if (const auto status = log.check(); !status) return say(config.name, status.error());
  }
  const auto table = make_table(config, retained_wal);
  std::set<std::string, std::less<>> keys;
  const Instant begin = io::boottime_now();
  const auto status = table->read([&](const TableRow& row) -> Status {
    if (!row.key)
      return Error{Code::invalid, fmt::format("a row of {} has no value in a column of its key", config.table)};
    if (const std::size_t most = SourceSettings{}.rows_max; !config.changes && keys.size() == most)
      return too_many_rows(most);
    const std::string_view key = *row.key;
    if (!row.problem.empty()) return Error{Code::invalid, fmt::format("key {}: {}", key, row.problem)};
    if (!keys.emplace(key).second)
      return Error{Code::invalid,
                   fmt::format("two rows have the key \"{}\": key = \"...\" has to name columns that are "
                               "unique together",
                               key)};
    return Ok{};
  });
  if (!status) return say(config.name, status.error());
  std::printf("%s: %zu rows with different keys; a comparison takes %lld ms\n", config.name.c_str(), keys.size(),
              static_cast<long long>(to_millis(io::boottime_now() - begin)));
  return 0;
}

int try_lake(rdkafka::KafkaReader& log, const lake::Settings& settings, const std::vector<SourceConfig>& sources) {
  for (const std::string& topic : settings.topics) {
    const auto places = places_of(log, {topic}, sources);
    if (places) continue;
    const int code = say(settings.name, places.error());
    if (!settings.union_read || places.error().code != Code::not_found) return code;  // Setup's lake awaits its topics.
  }
  const auto found = lake::try_lake(settings);
  if (!found) return say(settings.name, found.error());
  std::printf("%s: %s\n", settings.name.c_str(), found->c_str());
  return 0;
}

}  // namespace

int try_config(const ConnectConfig& config) {
  log::start("edgelog-connect", log::Level::error);  // what is tried is not what happens
  const rdkafka::KafkaSettings kafka{config.brokers, config.kafka, "edgelog-connect"};
  const auto log = rdkafka::KafkaReader::open_alone(kafka);
  if (!log) return say("kafka", log.error());
  int worst = 0;
  for (const SinkConfig& sink : config.sinks) worst = std::max(worst, try_sink(**log, sink, config.sources));
  for (const SourceConfig& source : config.sources)
    worst = std::max({worst, try_topic(**log, kafka, source), try_source(source)});
  for (const lake::Settings& lake : config.lakes) worst = std::max(worst, try_lake(**log, lake, config.sources));
  for (const auto& [name, served] : config.catalogs)
    if (const Status checked = catalog::check(served); !checked) worst = std::max(worst, say(name, checked.error()));
  return worst;
}

}  // namespace edgelog::connect
