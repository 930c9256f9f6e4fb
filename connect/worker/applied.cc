#include "connect/worker/applied.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>

#include "common/config/settings.h"
#include "common/io/files.h"
#include "ops/model/jobs.h"
#include "ops/pipeline/connectors.h"

namespace edgelog::connect {
namespace {

// Each connector is read from a text of its own, so that a wrong connection stops no other.
Status add_connected(const pipeline::ConnectorText& connector, const std::string& path, ConnectConfig& config) {
  const auto connection = config::Document::from_file(path);
  const auto settings = config::Document::from_text(connector.settings, pipeline::connect_file);
  TRY(connection);
  TRY(settings);
  read_connector(connector.kind, connector.name, settings->root().table(connector.kind).table(connector.name),
                 connection->root(), config);
  Status status = connection->finish();
  if (status) status = settings->finish();
  if (!status) connector.kind == "sink" ? config.sinks.pop_back() : config.sources.pop_back();
  return status;
}

void apply_retentions(const pipeline::Definition& definition, lake::Settings& lake) {
  for (const auto* retentions : {&definition.former_lake, &definition.lake})
    for (const auto& [topic, ms] : *retentions) lake.table_retentions[topic] = milliseconds(ms);
  for (const auto& [topic, ms] : definition.lake)
    if (!lake.lists(topic)) lake.topics.push_back(topic);
}

// With its password, so that a new one is tried at once.
std::string connection_version(const std::string& path) {
  const auto content = io::read_file(path);
  if (!content) return content.error().what;
  const auto connection = config::Document::from_file(path);
  if (!connection) return *content;
  const auto password = config::read_secret(connection->root().file("password_file"));
  return password ? fmt::format("{}\n{}\n", *content, *password) : *content;
}

// A connection that this machine lacks is taken for PostgreSQL, which allows every key.
Status check_connectors(const std::string& file, const std::string& connections) {
  const auto document = TAKE(config::Document::from_file(file));
  ConnectConfig config;
  for (const pipeline::ConnectorText& connector : pipeline::connectors_in(document)) {
    const std::string path = pipeline::connection_path(connections, connector.connection);
    const auto connection = TAKE(!connections.empty() && io::file_exists(path)
                                     ? config::Document::from_file(path)
                                     : config::Document::from_text(R"(database = "postgresql://host/database")", path));
    read_connector(connector.kind, connector.name, connector.table, connection.root(), config);
    TRY(connection.finish());
  }
  return document.finish();
}

}  // namespace

Applied apply_pipeline(const ConnectConfig& own, const pipeline::Subscription::State& state) {
  Applied applied{.config = own, .digest = state.digest};
  if (!state.is_applied) return applied;
  applied.config.sinks.clear();
  applied.config.sources.clear();
  if (!state.definition) {
    applied.config.lakes.clear();  // Their own retentions might delete rows that the pipeline keeps.
    return applied;
  }
  for (lake::Settings& lake : applied.config.lakes)
    if (lake.union_read) apply_retentions(*state.definition, lake);
  const auto document =
      config::Document::from_text(state.definition->file(pipeline::connect_file), pipeline::connect_file);
  if (!document) return applied;  // `edgelog apply` has read it before it signed.
  for (const pipeline::ConnectorText& connector : pipeline::connectors_in(*document)) {
    const std::string path = pipeline::connection_path(own.connections, connector.connection);
    if (!io::file_exists(path)) {
      applied.stopped.push_back({connector.kind, connector.name,
                                 fmt::format("{}{}; write {}", ops::no_connection_reason, connector.connection, path)});
    } else if (const Status added = add_connected(connector, path, applied.config); !added) {
      // The complaint quotes a value, which may be a webhook's secret URL. Reasons are announced.
      applied.stopped.push_back(
          {connector.kind, connector.name, added.error().what.substr(0, added.error().what.find(", got "))});
      applied.has_mistake = true;
    }
  }
  return applied;
}

std::string connectors_version(const ConnectConfig& own, const pipeline::Subscription::State& state) {
  if (!state.definition) return "";
  const pipeline::Definition& definition = *state.definition;
  const std::string connectors = definition.file(pipeline::connect_file);
  std::string version = fmt::format("{}\n{} {}\n", connectors, definition.lake, definition.former_lake);
  for (const std::string& name : pipeline::connections_in(own.connections)) {
    if (connectors.find(name) == std::string::npos) continue;
    version += name + '\n' + connection_version(pipeline::connection_path(own.connections, name));
  }
  return version;
}

std::string own_connectors(const ConnectConfig& own) {
  const auto document = config::Document::from_file(own.file);
  if (!document) return "";
  std::vector<std::string> others = document->root().keys();
  std::erase_if(others, [](const std::string& key) { return key == "sink" || key == "source"; });
  return document->text_without(others);
}

int check_command(int argc, const char* const* argv) {
  const Status status = argc < 2 || argc > 3
                            ? Error{Code::invalid, "expected: edgelog-connect check FILE [CONNECTIONS]"}
                            : check_connectors(argv[1], argc == 3 ? argv[2] : "");
  if (!status) fmt::print(stderr, "{}\n", status.error().what);
  return status ? 0 : config::exit_bad_config;
}

}  // namespace edgelog::connect
