// Reads a server's own queries and connectors as the files of a pipeline.
#include <fmt/format.h>

#include <filesystem>

#include "cli/pipeline/installation.h"
#include "cli/pipeline/samples.h"
#include "common/config/quantity.h"
#include "common/io/files.h"
#include "common/text/lines.h"

namespace edgelog::ops::applying {
namespace {

std::string connection_text(const config::Table& connector) {
  std::string lines;
  for (const std::string_view key : pipeline::connection_keys) {
    if (!connector.has(key)) continue;
    const std::string value =
        key.ends_with("_file") ? std::filesystem::absolute(connector.file(key)).string() : connector.text(key, "");
    lines += fmt::format("{} = {}\n", key, config::write_text(value));
  }
  return lines;
}

// Connectors with the same address share a connection, which has the first one's name.
std::string connection_for(const pipeline::ConnectorText& connector, OwnJobs& own) {
  const std::string lines = connection_text(connector.table);
  for (const auto& [name, known] : own.connections)
    if (known == lines) return name;
  const std::string name =
      own.connections.contains(connector.name) ? connector.kind + '-' + connector.name : connector.name;
  own.connections[name] = lines;
  return name;
}

Status add_own_connectors(const std::string& path, OwnJobs& own) {
  if (!io::file_exists(path)) return Ok{};
  const auto document = TAKE(config::Document::from_file(path));
  for (pipeline::ConnectorText& connector : pipeline::connectors_in(document)) {
    std::string& content = own.files[pipeline::connect_file];
    connector.connection = connection_for(connector, own);
    content += (content.empty() ? "" : "\n") + text_of(connector);
  }
  return Ok{};
}

Status add_own_query(const std::string& directory, const std::string& name, OwnJobs& own) {
  const std::string path = fmt::format("{}/{}.toml", directory, name), place = fmt::format("queries/{}.toml", name);
  const auto bytes = TAKE(io::read_file(path));
  const auto content = TAKE(text::read_whole(bytes, path));
  pipeline::Files files{{place, content}};
  const auto jobs = TAKE(read_jobs(files));
  for (const streams::TableSpec& table : jobs.queries.at(name).tables) {
    if (table.file.empty()) continue;
    if (!table.file.starts_with(pipeline::queries_prefix) || !pipeline::is_definition_path(table.file))
      return Error{Code::invalid,
                   table.place + ": the file is not beside the query; move it there, or make a source of it"};
    auto rows =
        TAKE(io::read_file(fmt::format("{}/{}", directory, table.file.substr(pipeline::queries_prefix.size()))));
    files[table.file] = std::move(rows);
  }
  own.files.merge(files);
  return Ok{};
}

}  // namespace

Result<OwnJobs> read_own_jobs(const std::string& root) {
  const std::string etc = root + "/etc/edgelog";
  OwnJobs own;
  TRY(add_own_connectors(etc + "/connect.toml", own));
  const auto settings = config::Document::from_file(etc + "/streams.toml");
  const std::string given = settings ? settings->root().file("queries") : "",
                    directory = given.empty() ? etc + "/queries" : given;
  for (const std::string& name : names_in(directory, ".toml"))
    if (const Status added = add_own_query(directory, name, own); !added) own.left_out.push_back(added.error().what);
  return own;
}

}  // namespace edgelog::ops::applying
