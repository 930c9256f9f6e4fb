#include "cli/pipeline/layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "common/config/table.h"
#include "common/text/strings.h"
#include "ops/pipeline/connectors.h"

namespace edgelog::ops::applying {
namespace {

using Path = std::filesystem::path;

constexpr std::array part_files{"connect.toml", "topics.toml", "rules.toml", "logins.toml", "devices.csv"};
constexpr std::array part_folders{"queries", "connect", "rules", "fleet"};
constexpr std::size_t listed_files_max = 100'000, folder_queries_max = 500;

bool is_among(const auto& names, std::string_view name) { return std::ranges::count(names, name) > 0; }

Error misplaced(const Path& path, std::string_view expected) {
  return {Code::invalid,
          fmt::format("{}: expected {}; to have it skipped, begin its name with a dot", path.string(), expected)};
}

bool is_skipped(const std::filesystem::directory_entry& entry) {
  const std::string name = entry.path().filename();
  std::error_code ignored;
  return name.starts_with('.') || ((name.ends_with('~') || name.ends_with('#')) && !entry.is_directory(ignored));
}

// Adds all that is visible down to `levels` below the folder, and follows no link.
Status list_below(const Path& folder, int levels, std::vector<Path>& found) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
    if (is_skipped(*entry)) continue;
    if (found.size() == listed_files_max)
      return Error{Code::invalid, fmt::format("{}: expected at most 100,000 files", folder.string())};
    found.push_back(entry->path());
    if (levels > 1 && std::filesystem::is_directory(entry->symlink_status(error)))
      TRY(list_below(entry->path(), levels - 1, found));
  }
  if (error) return Error{Code::invalid, fmt::format("read {}: {}", folder.string(), error.message())};
  return Ok{};
}

// Apply runs as root, and what it reads goes into a topic. A link could lead to any secret of the server.
Status refuse_link(const Path& path) {
  if (std::error_code ignored; !std::filesystem::is_symlink(path, ignored)) return Ok{};
  return Error{Code::invalid,
               path.string() + ": expected a file or a folder, got a symbolic link; copy its target there"};
}

Result<std::vector<Path>> list_part(const Path& folder) {
  std::vector<Path> found;
  TRY(list_below(folder, INT32_MAX, found));
  for (const Path& path : found) TRY(refuse_link(path));
  std::ranges::sort(found);
  return found;
}

// Such as damp.toml.txt, damp.TOML or damp.yaml.
bool looks_like_settings(const Path& path) {
  constexpr std::array extensions{".tml", ".yaml", ".yml"};
  const std::string name = text::lower_case(path.filename().string());
  return name.contains(".toml") || is_among(extensions, Path(name).extension().string());
}

// Whatever its name and place, it has the keys of a query, a rule or a connector.
bool has_keys_of_a_part(const Path& path) {
  constexpr std::array extensions{"", ".toml", ".txt", ".conf", ".ini", ".cfg"};
  constexpr std::uintmax_t bytes_max = 1 << 20;
  std::error_code error;
  if (!is_among(extensions, text::lower_case(path.extension().string())) ||
      !std::filesystem::is_regular_file(std::filesystem::symlink_status(path, error)) ||
      std::filesystem::file_size(path, error) > bytes_max)
    return false;
  const auto document = config::Document::from_file(path);
  if (!document) return false;
  const config::Table root = document->root();
  const auto names_connection = [](const pipeline::ConnectorText& connector) { return !connector.connection.empty(); };
  return (root.has("sql") && root.has("from")) ||
         std::ranges::any_of(root.tables("rule"), [](const config::Table& rule) { return rule.has("devices"); }) ||
         std::ranges::any_of(pipeline::connectors_in(*document), names_connection);
}

Status add_settings_below(const Path& root, const std::string& part, std::vector<std::string>& paths) {
  const auto found = TAKE(list_part(root / part));
  for (const Path& path : found) {
    if (path.extension() == ".toml")
      paths.push_back(path.lexically_relative(root));
    else if (looks_like_settings(path) || path.extension() == ".sql" || has_keys_of_a_part(path))
      return misplaced(path, "a file whose name ends in .toml");
  }
  return Ok{};
}

bool looks_like_part_file(const Path& path) {
  const std::string name = text::lower_case(path.filename().string());
  return std::ranges::any_of(part_files, [&](std::string_view part) {
    return name.starts_with(part) ||
           (name.starts_with(part.substr(0, part.find('.') + 1)) && looks_like_settings(path));
  });
}

bool lies_in_folder_like_a_part(const Path& path) {
  constexpr std::array names{"queries", "query", "rules", "rule", "connect", "connectors", "topics", "logins"};
  const std::string folder = text::lower_case(path.parent_path().filename().string());
  return (path.extension() == ".toml" && is_among(names, folder)) ||
         (folder == "fleet" && path.filename() == "sites.csv");
}

constexpr std::string_view expected_layout =
    "connect.toml, topics.toml, rules.toml, logins.toml and devices.csv at the top of the folder, sites.csv in "
    "fleet/, and further queries, connectors and rules below queries/, connect/ and rules/";

// The repository may hold other things, such as a service's code, and whatever those keep deeper down is theirs.
Status check_other_entry(const Path& entry) {
  constexpr int levels = 3;
  if (entry.filename() == "pyproject.toml" || entry.filename() == "tests") return Ok{};
  if (text::lower_case(entry.extension().string()) == ".toml" || looks_like_part_file(entry) ||
      has_keys_of_a_part(entry))
    return misplaced(entry, expected_layout);
  std::vector<Path> found;
  if (std::error_code ignored; std::filesystem::is_directory(std::filesystem::symlink_status(entry, ignored)))
    std::ignore = list_below(entry, levels, found);  // What this user cannot read is no part.
  for (const Path& path : found)
    if (lies_in_folder_like_a_part(path) || has_keys_of_a_part(path) ||
        (path.extension() == ".toml" && is_among(part_files, path.filename().string())))
      return misplaced(path, expected_layout);
  return Ok{};
}

Status check_fleet(const Path& fleet) {
  const auto found = TAKE(list_part(fleet));
  for (const Path& path : found)
    if (has_keys_of_a_part(path) || path == fleet / "devices.csv") return misplaced(path, expected_layout);
  return Ok{};
}

// A workbook may lie beside the CSV file that is made from it, but not in its place.
Status check_sheets(const Path& root, const std::string& sites, const std::vector<Path>& entries) {
  constexpr std::array extensions{".csv", ".tsv", ".xlsx", ".xls", ".ods", ".numbers"};
  std::error_code ignored;
  const bool has_devices = std::filesystem::exists(root / "devices.csv", ignored),
             has_sites = !sites.empty() || std::filesystem::exists(root / "fleet", ignored);
  for (const Path& entry : entries) {
    const Path name = text::lower_case(entry.filename().string());
    if (is_among(extensions, name.extension().string()) &&
        ((name.stem() == "devices" && !has_devices) || (name.stem() == "sites" && !has_sites)))
      return misplaced(entry, expected_layout);
  }
  return Ok{};
}

Status add_part(const Path& root, const std::string& name, Layout& layout) {
  TRY(refuse_link(root / name));
  if (name == "queries") return add_settings_below(root, name, layout.queries);
  if (name == "connect") return add_settings_below(root, name, layout.connectors);
  if (name == "rules") return add_settings_below(root, name, layout.rules);
  if (name == "fleet") return check_fleet(root / name);
  if (name == "connect.toml") layout.connectors.insert(layout.connectors.begin(), name);
  if (name == "rules.toml") layout.rules.insert(layout.rules.begin(), name);
  return Ok{};
}

bool is_file_of_case(const Path& within) {
  constexpr std::array names{"messages.txt", "test.toml",           "given",
                             "expected",     "expected/alarms.txt", "expected/dead-letters.txt"};
  const Path folder = within.parent_path();
  return is_among(names, within.string()) ||
         ((folder == "given" || folder == "expected") && within.extension() == ".jsonl");
}

bool looks_like_file_of_case(const Path& within) {
  const std::string path = text::lower_case(within.string());
  if (within.has_parent_path() && !path.contains(".json") && !path.contains(".txt") && !path.contains(".csv"))
    return false;
  if (within.filename() == "messages.txt") return true;  // of a case within this one
  constexpr std::array beginnings{"message", "test.t", "given", "expect"};
  return std::ranges::any_of(beginnings, [&](std::string_view beginning) { return path.starts_with(beginning); });
}

}  // namespace

Result<Layout> read_layout(const std::string& root, const std::string& sites) {
  std::vector<Path> entries;
  TRY(list_below(root, 1, entries));
  std::ranges::sort(entries);
  TRY(check_sheets(root, sites, entries));
  Layout layout;
  bool has_part = false;
  for (const Path& entry : entries) {
    const std::string name = entry.filename();
    const bool is_part = is_among(part_files, name) || is_among(part_folders, name);
    has_part = has_part || is_part;
    TRY(is_part ? add_part(root, name, layout) : check_other_entry(entry));
  }
  if (layout.queries.size() > folder_queries_max)
    return Error{Code::invalid, fmt::format("{}/queries: expected at most {} queries", root, folder_queries_max)};
  if (has_part) return layout;
  return Error{Code::invalid,
               root + ": expected a pipeline's folder, such as examples/pipeline or one from `edgelog pull`"};
}

Status check_case_layout(const std::string& directory) {
  std::vector<Path> found;
  TRY(list_below(directory, 2, found));
  for (const Path& path : found)
    if (const Path within = path.lexically_relative(directory);
        !is_file_of_case(within) && looks_like_file_of_case(within))
      return misplaced(path,
                       "messages.txt, test.toml, given/TOPIC.jsonl, expected/TOPIC.jsonl, expected/alarms.txt or "
                       "expected/dead-letters.txt");
  return Ok{};
}

}  // namespace edgelog::ops::applying
