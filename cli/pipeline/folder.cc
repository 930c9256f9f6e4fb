#include "cli/pipeline/folder.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "cli/pipeline/layout.h"
#include "cli/pipeline/programs.h"
#include "cli/pipeline/selects.h"
#include "common/io/files.h"
#include "common/text/lines.h"

namespace edgelog::ops::applying {
namespace {

Error wrong_folder(std::string what) { return {Code::invalid, std::move(what)}; }

// In UTF-8 with plain line ends, so that saving a file on another system changes nothing. Empty if it is absent.
Result<std::string> read_settings_text(const std::string& path) {
  if (!io::file_exists(path)) return std::string();
  const auto bytes = TAKE(cli::read_given_file(path));
  return text::read_whole(bytes, path);
}

// Workers have all queries and their tables in one directory.
std::string stored_path(const std::filesystem::path& path) {
  return std::string(pipeline::queries_prefix) + path.filename().string();
}

// `origins` has the place in the folder of each stored file.
Status add_stored_file(const std::string& path, std::string bytes, pipeline::Files& origins, Folder& folder) {
  const auto& [stored, first] = *origins.emplace(stored_path(path), path).first;
  if (!pipeline::is_definition_path(stored)) return wrong_folder(path + ": expected a shorter name");
  if (first != path && (path.ends_with(".toml") || folder.definition.files[stored] != bytes))
    return wrong_folder(
        fmt::format("{} has the name of {}; rename one of them, since subfolders are no part of a name", path, first));
  folder.definition.files[stored] = std::move(bytes);
  return Ok{};
}

Status add_query(const std::string& path, pipeline::Files& origins, Folder& folder) {
  auto content = TAKE(read_settings_text(fmt::format("{}/{}", folder.path, path)));
  const auto document = TAKE(config::Document::from_text(content, path));
  auto query = TAKE(streams::read_query(document, path));
  TRY(add_stored_file(path, std::move(content), origins, folder));
  for (streams::TableSpec& table : query.tables) {
    if (table.file.empty()) continue;
    const std::filesystem::path file(table.file);
    if (file.parent_path() != std::filesystem::path(path).parent_path() ||
        !pipeline::is_definition_path(stored_path(file)))
      return wrong_folder(table.place +
                          ": expected the name of a file beside the query; make a source of any other table");
    auto bytes = TAKE(cli::read_given_file(fmt::format("{}/{}", folder.path, table.file)));
    TRY(add_stored_file(table.file, std::move(bytes), origins, folder));
    table.file = stored_path(file);
  }
  const std::string name = query.name;
  folder.jobs.queries.emplace(name, std::move(query));
  return Ok{};
}

Status check_definition_fits(const Folder& folder) {
  const std::size_t bytes = pipeline::encode(folder.definition).size();
  if (bytes <= pipeline::record_bytes_max) return Ok{};
  return wrong_folder(
      fmt::format("{}: expected at most 650 KB of queries, tables and connectors, got {} KB; make a source "
                  "of each large table",
                  folder.path, bytes * 3 / 4000));
}

// The message must not quote the value, which may be secret.
Status check_names_connection(const pipeline::ConnectorText& connector, const std::string& path) {
  for (const char* key : pipeline::connection_keys)
    if (connector.table.has(key))
      return wrong_folder(
          fmt::format("{}:{}: `{}` differs between installations; move it to {}/NAME.toml, and write "
                      "connection = \"NAME\" here",
                      path, connector.table.lines(key).first, key, pipeline::connections_folder));
  if (pipeline::is_connection_name(connector.connection)) return Ok{};
  return wrong_folder(
      fmt::format("{}: {}: expected connection = \"NAME\", of a-z, 0-9, _ and -", path, connector.title()));
}

// Workers get all connectors in one file. A folder's only file stays as it is, so that `edgelog pull` has its comments.
Status add_connectors(const std::vector<std::string>& paths, Folder& folder) {
  std::map<std::string, std::string> places;
  std::string joint;
  for (const std::string& path : paths) {
    const auto content = TAKE(read_settings_text(fmt::format("{}/{}", folder.path, path)));
    const auto document = TAKE(config::Document::from_text(content, path));
    for (pipeline::ConnectorText& connector : pipeline::connectors_in(document)) {
      TRY(check_names_connection(connector, path));
      if (const auto [first, is_new] = places.emplace(connector.title(), path); !is_new)
        return wrong_folder(fmt::format("{}: {} has a {} too; rename one of them", path, first->second, first->first));
      joint += (joint.empty() ? "" : "\n") + text_of(connector);
      folder.jobs.connectors.push_back(std::move(connector));
    }
    if (paths.size() == 1) joint = content;
  }
  if (!joint.empty()) folder.definition.files[pipeline::connect_file] = std::move(joint);
  return Ok{};
}

// Only the workers' programs know all of SQL and of the connectors' keys.
Status check_with_workers(const Layout& layout, const std::string& connections, Folder& folder) {
  folder.selects = TAKE(read_select_facts(folder, labels_in(folder)));
  for (const std::string& within : layout.connectors) {
    const std::string path = fmt::format("{}/{}", folder.path, within);
    const auto content = TAKE(read_settings_text(path));
    if (!content.empty()) TRY(ask_worker(folder.path, {"edgelog-connect", "check", path, connections}, ""));
  }
  return Ok{};
}

Status read_fleet(const FolderOptions& options, Folder& folder) {
  const std::string fleet = folder.path + "/fleet";
  if (options.sites.empty() && !io::file_exists(fleet)) return Ok{};
  folder.sites = TAKE(cli::read_fleet_folder(fleet, options.sites));
  folder.definition.memory.stated.emplace(stated_sites);
  return Ok{};
}

Status read_settings_files(const Layout& layout, const Hooks& hooks, Folder& folder) {
  auto logins = TAKE(read_settings_text(fmt::format("{}/{}", folder.path, pipeline::logins_file)));
  folder.logins = TAKE(read_logins(logins));
  if (!logins.empty()) folder.definition.files[pipeline::logins_file] = std::move(logins);
  const auto topics = TAKE(read_settings_text(folder.path + "/topics.toml"));
  TRY(read_topics(topics, folder));
  for (const std::string& path : layout.rules) {
    const auto rules = TAKE(read_settings_text(fmt::format("{}/{}", folder.path, path)));
    TRY(read_rules(rules, path, folder));
  }
  if (!io::file_exists(folder.path + "/devices.csv")) return Ok{};
  folder.names = TAKE(hooks.read_names(folder.path + "/devices.csv"));
  return Ok{};
}

}  // namespace

std::set<std::string> Jobs::outputs() const {
  std::set<std::string> topics;
  for (const pipeline::ConnectorText& connector : connectors)
    if (connector.kind == "source") topics.insert(connector.table.text("topic", connector.name));
  for (const auto& [name, query] : queries) topics.insert(query.to);
  return topics;
}

bool Jobs::reads(const std::string& topic) const {
  const auto is_sink = [&](const pipeline::ConnectorText& connector) {
    return std::ranges::count(connector.table.texts("topics", {}), topic) > 0;
  };
  const auto is_reader = [&](const auto& entry) {
    return std::ranges::count(entry.second.topics(), topic) > 0 ||
           std::ranges::count(entry.second.tables, topic, &streams::TableSpec::topic) > 0;
  };
  return std::ranges::any_of(connectors, is_sink) || std::ranges::any_of(queries, is_reader);
}

std::string text_of(const pipeline::ConnectorText& connector) {
  return fmt::format("{}connection = \"{}\"\n", connector.settings, connector.connection);
}

Result<Jobs> read_jobs(const pipeline::Files& files) {
  Jobs jobs;
  for (const auto& [path, content] : files) {
    if (!path.ends_with(".toml") || path == pipeline::logins_file) continue;
    const auto document = TAKE(config::Document::from_text(content, path));
    if (path == pipeline::connect_file) {
      jobs.connectors = pipeline::connectors_in(document);
      continue;
    }
    auto query = TAKE(streams::read_query(document, path));
    const std::string name = query.name;
    jobs.queries.emplace(name, std::move(query));
  }
  return jobs;
}

Result<Folder> read_folder(const FolderOptions& options, const Hooks& hooks) {
  Folder folder{options.path};
  while (folder.path.size() > 1 && folder.path.ends_with('/')) folder.path.pop_back();
  const auto layout = TAKE(read_layout(folder.path, options.sites));
  pipeline::Files origins;
  for (const std::string& path : layout.queries) TRY(add_query(path, origins, folder));
  TRY(add_connectors(layout.connectors, folder));
  TRY(read_settings_files(layout, hooks, folder));
  folder.definition.memory.stated.emplace(stated_folder);
  folder.definition.topics = folder.jobs.outputs();
  for (const auto& [name, entry] : folder.topics) folder.definition.topics.insert(name);
  TRY(check_definition_fits(folder));
  TRY(read_fleet(options, folder));
  TRY(check_zone_labels(folder));
  TRY(check_with_workers(layout, options.connections, folder));
  return folder;
}

}  // namespace edgelog::ops::applying
