#include "streams/runtime/settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/config/settings.h"
#include "common/worker/pause.h"
#include "ops/adapters/erasing_login.h"
#include "ops/adapters/worker_announcer.h"
#include "ops/pipeline/subscription.h"
#include "streams/runtime/catalog.h"

namespace edgelog::streams {
namespace {

constexpr const char* kafka_sample = R"TOML(
# [kafka]                                  # any property of librdkafka; a secret's name ends in _file
# "security.protocol" = "sasl_ssl"
# "sasl.password_file" = "/run/secrets/kafka"
)TOML";

config::Program streams_program() {
  return {
      "edgelog-streams",
      "Runs SQL queries over topics and writes their results to other topics. A query is a TOML file with one SELECT.",
      {"edgelog-streams --brokers log:9092 --queries /etc/edgelog/queries --data /var/lib/edgelog-streams",
       "edgelog-streams --queries examples/queries --check-config    checks each query, its tables and topics",
       "edgelog-streams reload --config streams.toml                 SIGHUP to $MAINPID; fails unless all queries run",
       "edgelog-streams try overheating.toml < climate.jsonl         without a broker; see try --help"}};
}

Status check_query(const Result<Query>& query) {
  if (!query) return query.error();
  const std::atomic<bool> uninterrupted{false};
  const auto select = TAKE(open_select(*query, "", uninterrupted));
  if (!select->doubt().empty()) fmt::print(stderr, "edgelog-streams: warning: {}\n", select->doubt());
  return Ok{};
}

// Adds an error for each topic that a query reads, that no query writes, and that the log lacks.
Status check_topics(const std::vector<Result<Query>>& queries, KafkaSettings kafka, std::vector<std::string>& errors) {
  kafka.request_ms = 3'000;
  const auto reader = TAKE(KafkaReader::open_alone(kafka));
  for (const Result<Query>& query : queries) {
    std::vector<std::string> topics = query->topics();
    for (const TableSpec& table : query->tables) topics.push_back(table.topic);
    for (const std::string& topic : topics) {
      if (topic.empty() || std::ranges::any_of(queries, [&](const auto& other) { return other->to == topic; }))
        continue;
      const auto found = reader->partitions(topic);
      if (!found && found.error().code != Code::not_found) return found.error();
      if (!found)
        errors.push_back(
            fmt::format("{}: the query would wait for the topic {}, which does not exist; correct its "
                        "name, or run `edgelog topic create {}` if its first event is yet to come",
                        query->path, topic, topic));
    }
  }
  return Ok{};
}

// Files are also checked where there is no log, so that is only a warning.
Status check_queries(const std::vector<std::string>& files, const KafkaSettings& kafka) {
  std::vector<std::string> errors;
  Links links;
  const std::vector<Result<Query>> queries = read_queries(files, {}, links);
  for (const Result<Query>& query : queries)
    if (const Status status = check_query(query); !status) errors.push_back(status.error().what);
  if (worker::is_paused())  // A rehearsal's settings name the original's brokers.
    fmt::print(stderr, "edgelog-streams: warning: the topics were not checked: this server is {}\n",
               worker::pause_reason);
  else if (const Status status = errors.empty() ? check_topics(queries, kafka, errors) : Ok{}; !status)
    fmt::print(
        stderr,
        "edgelog-streams: warning: the topics were not checked: {}; pass --brokers and --kafka-config, or --config\n",
        status.error().what);
  if (errors.empty()) return Ok{};
  return Error{Code::invalid, fmt::format("{}", fmt::join(errors, "\n"))};
}

Status read_access(const std::string& admin, const std::string& token_file, StreamsConfig& config) {
  const auto endpoint = config::parse_endpoint(admin);
  if (!endpoint) return Error{Code::invalid, "admin: " + endpoint.error().what};
  config.admin = *endpoint;
  const auto token = token_file.empty() ? std::string() : config::read_secret(token_file);
  if (!token) return Error{Code::invalid, "token_file: " + token.error().what};
  config.token = *token;
  return Ok{};
}

}  // namespace

std::optional<int> read_config(int argc, const char* const* argv, StreamsConfig& config) {
  Environment& environment = config.environment;
  environment.data = "/var/lib/edgelog-streams";
  std::string admin = "127.0.0.1:9500", guarantee = "auto", token_file, kafka_config;
  config::Settings settings(streams_program());
  settings.add("brokers", environment.kafka.brokers, "host:port of the log's brokers, one is enough",
               "where ./run up has them");
  settings.add("kafka_config", kafka_config, "a TOML file whose [kafka] table has TLS and login for the brokers",
               "programs can share one; its properties replace those of this file's [kafka] table");
  settings
      .add("queries", config.queries, "directory of query files, or one file; read again on SIGHUP",
           "beside the other configuration")
      .names_files = true;
  settings.add("data", environment.data, "directory for kept results and scratch files; needs no backup",
               "where the service has it");
  settings.add("admin", admin, "host:port of /queries, /results, /readyz and /metrics", "loopback: safe by default");
  settings.add("announce", config.announce, ops::announce_meaning, ops::announce_reason);
  settings.check([&] { return ops::check_announced_name(config.announce); });
  settings.add("pipeline_ca_file", config.pipeline_ca_file, pipeline::ca_file_meaning, pipeline::ca_file_reason);
  settings.add("token_file", token_file, "file with the bearer token for results over HTTP",
               "without one, only this machine gets results");
  settings
      .add("guarantee", guarantee, "auto: exactly once if the log has transactions, else at least once",
           "works with every log")
      .choices = {"auto", "exactly-once", "at-least-once"};
  settings.nested(kafka_sample, [&](const config::Table& root) {
    return config::read_kafka(root.table("kafka"), environment.kafka.properties);
  });
  settings.check([&]() -> Status {
    if (!kafka_config.empty()) TRY(config::read_kafka_file(kafka_config, environment.kafka.properties));
    TRY(rdkafka::check_properties(environment.kafka.properties));
    return ops::check_login_obeys_erasures("a query", environment.kafka.properties);
  });
  settings.check([&] { return read_access(admin, token_file, config); });
  // A normal start goes on with the good queries.
  if (std::find(argv, argv + argc, std::string_view("--check-config")) != argv + argc)
    settings.check([&]() -> Status {
      const auto files = query_files(config.queries);
      return files ? check_queries(*files, environment.kafka) : files.error();
    });
  const auto code = settings.start(argc, argv);
  if (guarantee != "auto")
    environment.guarantee = guarantee == "exactly-once" ? Guarantee::exactly_once : Guarantee::at_least_once;
  return code;
}

}  // namespace edgelog::streams
