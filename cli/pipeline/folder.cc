#include "cli/pipeline/folder.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "cli/pipeline/programs.h"
#include "common/io/files.h"
#include "common/text/lines.h"

namespace edgelog::ops::applying {
namespace {

constexpr std::string_view top_files[] = {"connect.toml", "topics.toml", "rules.toml", "logins.toml", "pyproject.toml"};

Error wrong_folder(std::string what) { return {Code::invalid, std::move(what)}; }

// Apply runs as root, and what it reads goes into a topic. A link could lead to any secret of the server.
Status refuse_links(const std::filesystem::path& part) {
  std::error_code error;
  const auto refusal = [](const std::filesystem::path& link) {
    return wrong_folder(link.string() + ": expected a file or a folder, got a symbolic link; copy its target there");
  };
  if (std::filesystem::is_symlink(part, error)) return refusal(part);
  for (std::filesystem::recursive_directory_iterator entry(part, error), end; !error && entry != end;
       entry.increment(error))
    if (entry->is_symlink(error)) return refusal(entry->path());
  return Ok{};
}

// A misspelt name would otherwise count as a removal of everything in that file.
Status check_layout(const std::filesystem::path& root) {
  std::error_code error;
  bool has_part = false;
  for (std::filesystem::directory_iterator entry(root, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    const bool is_part =
        std::ranges::count(top_files, name) > 0 || name == "queries" || name == "fleet" || name == "devices.csv";
    has_part = has_part || (is_part && name != "pyproject.toml");
    if (is_part) TRY(refuse_links(entry->path()));
    if (!is_part && name.ends_with(".toml") && !name.starts_with('.'))
      return wrong_folder(
          fmt::format("{}: expected connect.toml, topics.toml, rules.toml or logins.toml; a query belongs in "
                      "queries/, and a mapping in a bundle below fleet/",
                      entry->path().string()));
  }
  if (error) return wrong_folder(fmt::format("read {}: {}", root.string(), error.message()));
  if (has_part) return Ok{};
  return wrong_folder(root.string() +
                      ": expected a pipeline's folder, such as examples/pipeline or one from `edgelog pull`");
}

// In UTF-8 with plain line ends, so that saving a file on another system changes nothing. Empty if it is absent.
Result<std::string> read_settings_text(const std::string& path) {
  if (!io::file_exists(path)) return std::string();
  const auto bytes = TAKE(cli::read_given_file(path));
  return text::read_whole(bytes, path);
}

Status read_definition_files(const std::string& root, pipeline::Files& files) {
  std::vector<std::string> paths{pipeline::connect_file, pipeline::logins_file};
  const std::string queries = root + "/queries";
  std::error_code error;
  for (std::filesystem::directory_iterator entry(queries, error), end; !error && entry != end; entry.increment(error))
    if (const std::string path = "queries/" + entry->path().filename().string();
        path.ends_with(".toml") && pipeline::is_definition_path(path))
      paths.push_back(path);
  if (error && error != std::errc::no_such_file_or_directory)
    return wrong_folder(fmt::format("read {}: {}", queries, error.message()));
  for (const std::string& path : paths) {
    auto content = TAKE(read_settings_text(fmt::format("{}/{}", root, path)));
    if (!content.empty() || path.starts_with(pipeline::queries_prefix)) files[path] = std::move(content);
  }
  return Ok{};
}

Status add_table_files(Folder& folder) {
  for (const auto& [name, query] : folder.jobs.queries)
    for (const streams::TableSpec& table : query.tables) {
      if (table.file.empty()) continue;
      if (!table.file.starts_with(pipeline::queries_prefix) || !pipeline::is_definition_path(table.file))
        return wrong_folder(table.place +
                            ": expected the name of a file beside the query; make a source of any other table");
      auto bytes = TAKE(cli::read_given_file(fmt::format("{}/{}", folder.path, table.file)));
      folder.definition.files[table.file] = std::move(bytes);
    }
  if (const std::size_t bytes = pipeline::encode(folder.definition).size(); bytes > pipeline::record_bytes_max)
    return wrong_folder(
        fmt::format("{}: expected at most 650 KB of queries, tables and connectors, got {} KB; make a source "
                    "of each large table",
                    folder.path, bytes * 3 / 4000));
  return Ok{};
}

// The message must not quote the value, which may be secret.
Status check_connectors_name_connections(const Jobs& jobs) {
  for (const pipeline::ConnectorText& connector : jobs.connectors) {
    for (const char* key : pipeline::connection_keys)
      if (connector.table.has(key))
        return wrong_folder(
            fmt::format("connect.toml:{}: `{}` differs between installations; move it to {}/NAME.toml, and write "
                        "connection = \"NAME\" here",
                        connector.table.lines(key).first, key, pipeline::connections_folder));
    if (!pipeline::is_connection_name(connector.connection))
      return wrong_folder(
          fmt::format("connect.toml: {}: expected connection = \"NAME\", of a-z, 0-9, _ and -", connector.title()));
  }
  return Ok{};
}

// Only the workers' programs know all of SQL and of the connectors' keys.
Status check_with_workers(const Folder& folder, const std::string& connections) {
  std::vector<std::vector<std::string>> commands;
  if (!folder.jobs.queries.empty()) commands.push_back({"edgelog-streams", "chain", folder.path + "/queries", ""});
  if (folder.definition.files.contains(pipeline::connect_file))
    commands.push_back({"edgelog-connect", "check", folder.path + "/connect.toml", connections});
  for (const std::vector<std::string>& command : commands) {
    const auto ended = TAKE(run_program(command, ""));
    if (ended.code != 0) return wrong_folder(folder.path + ": correct the mistake above; nothing was changed");
  }
  return Ok{};
}

Status read_fleet(const FolderOptions& options, Folder& folder) {
  const std::string fleet = folder.path + "/fleet";
  if (options.sites.empty() && !io::file_exists(fleet)) return Ok{};
  auto sites = TAKE(cli::read_fleet_folder(fleet, options.sites));
  folder.sites = std::move(sites);
  return Ok{};
}

Status read_settings_files(const Hooks& hooks, Folder& folder) {
  const auto topics = read_settings_text(folder.path + "/topics.toml"),
             rules = read_settings_text(folder.path + "/rules.toml");
  auto logins = read_logins(folder.definition.file(pipeline::logins_file));
  TRY(topics);
  TRY(rules);
  TRY(logins);
  folder.logins = std::move(*logins);
  TRY(read_topics(*topics, folder));
  TRY(read_rules(*rules, hooks, folder));
  if (!io::file_exists(folder.path + "/devices.csv")) return Ok{};
  auto names = TAKE(hooks.read_names(folder.path + "/devices.csv"));
  folder.names = std::move(names);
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
  TRY(check_layout(folder.path));
  TRY(read_definition_files(folder.path, folder.definition.files));
  auto jobs = TAKE(read_jobs(folder.definition.files));
  folder.jobs = std::move(jobs);
  TRY(check_connectors_name_connections(folder.jobs));
  TRY(read_settings_files(hooks, folder));
  folder.definition.topics = folder.jobs.outputs();
  for (const auto& [name, entry] : folder.topics) folder.definition.topics.insert(name);
  TRY(add_table_files(folder));
  TRY(read_fleet(options, folder));
  TRY(check_with_workers(folder, options.connections));
  return folder;
}

}  // namespace edgelog::ops::applying
