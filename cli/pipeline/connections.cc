#include "cli/pipeline/connections.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "common/io/files.h"
#include "common/json/writer.h"
#include "common/text/utf8.h"
#include "ops/adapters/terminal.h"

namespace edgelog::ops::applying {
namespace {

using DatabaseUrls = std::map<std::string, std::string>;  // by the connection's name

constexpr mode_t connection_mode = 0640;  // The folder gives its files the worker's group.
constexpr std::size_t password_bytes_max = 1000;

// The messages quote no URL, which may hold a password by mistake.
Result<DatabaseUrls> parse_connections(const std::vector<std::string>& given) {
  DatabaseUrls urls;
  for (const std::string& word : given) {
    const std::size_t equals = word.find('=');
    const std::string name = word.substr(0, equals);
    if (equals == std::string::npos || !pipeline::is_connection_name(name))
      return Error{Code::invalid, "--connection: expected NAME=URL, such as shops=postgresql://edgelog@db/shops"};
    if (!urls.emplace(name, word.substr(equals + 1)).second)
      return Error{Code::invalid, fmt::format("--connection: {} is given twice", name)};
  }
  return urls;
}

std::string database_line(const std::string& url) { return fmt::format("database = {}\n", json::quoted(url)); }

Status check_drafts(const DatabaseUrls& urls, const FolderOptions& options, const Hooks& hooks) {
  TRY(io::make_folder(options.connections));
  for (const auto& [name, url] : urls)
    TRY(io::replace_file(pipeline::connection_path(options.connections, name), database_line(url)));
  const auto folder = TAKE(read_folder(options, hooks));
  for (const auto& [name, url] : urls)
    if (std::ranges::count(folder.jobs.connectors, name, &pipeline::ConnectorText::connection) == 0)
      return Error{Code::invalid, fmt::format("--connection: connect.toml has no connection = \"{}\"", name)};
  return Ok{};
}

// The worker looks at no subfolder, so a wrong URL never reaches it.
Status check_connections(const DatabaseUrls& urls, FolderOptions options, const Hooks& hooks) {
  options.connections += "/given";
  Status checked = check_drafts(urls, options, hooks);
  std::error_code ignored;
  std::filesystem::remove_all(options.connections, ignored);
  return checked;
}

std::string answer_to(const std::string& prompt) {
  if (::isatty(STDIN_FILENO) == 1) {
    const char* const typed = ::getpass(prompt.c_str());
    return typed == nullptr ? "" : typed;
  }
  tell(prompt + "reading a line of standard input");
  std::string line;
  for (int c = std::getchar(); c != EOF && c != '\n' && line.size() <= password_bytes_max; c = std::getchar())
    line += static_cast<char>(c);
  return line;
}

Result<std::string> ask_for_password(const std::string& name, const std::string& url, bool is_stored) {
  if (url.starts_with("sqlite:")) return std::string();
  const std::string line =
      answer_to(fmt::format("Password of {} (empty for {}): ", name, is_stored ? "the stored one" : "none"));
  if (line.size() <= password_bytes_max) return std::string(text::trim_end(line));
  return Error{Code::invalid, fmt::format("expected a password of at most {} bytes", password_bytes_max)};
}

Status write_connection(const std::string& folder, const std::string& name, const std::string& url) {
  const std::string password_path = fmt::format("{}/{}.password", folder, name);
  const auto password = TAKE(ask_for_password(name, url, io::file_exists(password_path)));
  if (!password.empty()) TRY(io::replace_file(password_path, password + '\n', connection_mode));
  std::string settings = database_line(url);
  if (io::file_exists(password_path)) settings += fmt::format("password_file = \"{}.password\"\n", name);
  return io::replace_file(pipeline::connection_path(folder, name), settings, connection_mode);
}

}  // namespace

Result<std::vector<std::string>> define_connections(const std::vector<std::string>& given, const FolderOptions& options,
                                                    const Hooks& hooks) {
  std::vector<std::string> paths;
  if (given.empty()) return paths;
  const auto urls = TAKE(parse_connections(given));
  if (!io::file_exists(options.connections))
    return Error{Code::not_found,
                 fmt::format("there is no folder {}; install edgelog-connect, and run `sudo edgelog setup HOST`",
                             options.connections)};
  TRY(check_connections(urls, options, hooks));
  for (const auto& [name, url] : urls) {
    TRY(write_connection(options.connections, name, url));
    paths.push_back(pipeline::connection_path(options.connections, name));
  }
  return paths;
}

}  // namespace edgelog::ops::applying
