#include "streams/query/query.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>

#include "common/text/iso8601.h"

namespace edgelog::streams {
namespace {

constexpr std::array<std::string_view, 5> type_names{"number", "integer", "boolean", "text", "json"};
constexpr Millis panes_per_window_max = 1'440;

bool is_name(std::string_view name, std::string_view punctuation) {
  return !name.empty() && name.size() <= 200 && std::all_of(name.begin(), name.end(), [&](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || punctuation.find(c) != std::string_view::npos;
  });
}

void check_topic(const config::Table& table, std::string_view key, std::string_view topic) {
  if (!is_name(topic, "._-")) table.refuse(key, "a topic name of letters, digits, '.', '_' and '-'");
}

std::vector<Field> read_fields(const config::Table& table) {
  std::vector<Field> fields;
  for (const std::string& name : table.keys()) {
    std::string type = table.is_table(name) ? "" : table.text(name, "text");
    const bool optional = type.ends_with('?');
    if (optional) type.pop_back();
    const auto* const found = std::find(type_names.begin(), type_names.end(), type);
    if (found != type_names.end())
      fields.push_back({name, static_cast<Type>(found - type_names.begin()), optional});
    else if (table.is_table(name))
      table.refuse(name, R"(a type; a nested object has the type "json", and a name with dots needs quotes)");
    else
      table.refuse(name, R"("number", "integer", "boolean", "text" or "json", with ? at the end if it is optional)");
  }
  return fields;
}

void read_sources(const config::Table& root, Query& query) {
  for (const auto& [topic, table] : root.named_tables("from")) {
    check_topic(table, "", topic);
    for (const char* column : {"key", "time_ms", "window_start_ms"})
      if (table.has(column)) table.refuse(column, "another field: every record has this column already");
    if (topic == query.to) root.refuse("to", "a topic that the query does not read");
    query.sources.push_back({topic, topic, read_fields(table)});
  }
  if (query.sources.empty())
    root.refuse("from", R"(a topic and its fields: from.climate = { temperature_c = "number" })");
}

TableSpec read_table(const config::Table& tables, const std::string& name, const std::filesystem::path& path) {
  TableSpec spec;
  spec.name = spec.table = name;
  spec.place = fmt::format("{}:{}: tables.{}", path.string(), tables.lines(name).first, name);
  if (tables.is_table(name)) {
    const config::Table table = tables.table(name);
    spec.fields = read_fields(table.table("fields"));
    if (table.has("topic")) {
      spec.topic = table.required_text("topic");
      check_topic(table, "topic", spec.topic);
      return spec;
    }
    spec.file = table.required_text("file");
    spec.table = table.text("table", name);
    spec.encoding = table.text("encoding", "");
    if (table.has("decimal")) spec.decimal = table.choice("decimal", ".", {".", ","});
  } else {
    spec.file = tables.required_text(name);
  }
  spec.file = path.parent_path() / spec.file;
  return spec;
}

void read_windows(const config::Table& root, Query& query) {
  if (!root.has("window")) {
    for (const char* key : {"every", "wait", "late", "empty"})
      if (root.has(key)) root.refuse(key, R"(a window too, such as window = "5m")");
    return;
  }
  const Millis size = to_millis(root.duration("window", seconds(1)));
  const Millis every = to_millis(root.duration("every", milliseconds(size)));
  if (size < 100)
    root.refuse("window", "at least 100ms");
  else if (every < 100 || size % every != 0 || size / every > panes_per_window_max)
    root.refuse("every", fmt::format("at least 100ms, and a duration that divides the window into 1 to {} equal parts",
                                     panes_per_window_max));
  query.windows = {size, every};
  query.wait = to_millis(root.duration("wait", seconds(10)));
  query.late = to_millis(root.duration("late", seconds(3'600)));
  query.empty = root.boolean("empty", false);
  if (query.empty && query.split)
    root.refuse("split", "false with empty = true: a task would miss the other partitions' records");
}

void read_start(const config::Table& root, Query& query) {
  const std::string start = root.text("start", "earliest");
  query.start_latest = start == "latest";
  if (start == "earliest" || start == "latest") return;
  if (const auto time = parse_time(start); time && *time >= 0)
    query.start = *time;
  else
    root.refuse("start", R"("earliest", "latest" or a time such as "2026-03-01T08:00:00Z")");
}

std::size_t read_size(const config::Table& root, std::string_view key, std::int64_t fallback) {
  const std::int64_t bytes = root.bytes(key, config::ByteSize{fallback}).value();
  if (bytes < 1 << 20) root.refuse(key, "at least 1MiB");
  return static_cast<std::size_t>(bytes);
}

std::size_t count_line_ends(std::string_view text) {
  return static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
}

// TOML drops a line end directly after """, so the first line is counted back from the last.
std::size_t first_line_of_sql(const config::Table& root, std::string_view sql) {
  const auto [first, last] = root.lines("sql");
  return last - std::min(count_line_ends(sql), last - first);
}

}  // namespace

std::string_view name_of(Type type) { return type_names[static_cast<std::size_t>(type)]; }

Error Query::sql_error(Code code, std::string_view what, std::size_t at) const {
  return {code,
          fmt::format("{}:{}: sql: {}", path, sql_line + count_line_ends(std::string_view(sql).substr(0, at)), what)};
}

Error Query::out_of_memory(std::string_view who, std::string_view remedy) const {
  const std::string limit = config::write_bytes(config::ByteSize{static_cast<std::int64_t>(memory)});
  return sql_error(Code::full, fmt::format("{} exceeded memory = \"{}\"; raise it, or {}", who, limit, remedy));
}

Result<Query> read_query(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored))
    return Error{Code::invalid, path + ": expected a query file, got a directory"};
  const auto document = config::Document::from_file(path);
  if (!document) return document.error();
  return read_query(*document, path);
}

Result<Query> read_query(const config::Document& document, const std::string& path) {
  const config::Table root = document.root();
  Query query;
  query.path = path;
  query.name = std::filesystem::path(path).stem();
  if (!is_name(query.name, "_-"))
    return Error{Code::invalid, path + ": rename the file: a query's name has letters, digits, '_' and '-' only"};
  query.text = document.text_without({});
  query.sql = root.required_text("sql");
  query.sql_line = first_line_of_sql(root, query.sql);
  query.to = root.text("to", "");
  check_topic(root, "to", query.to);
  query.split = root.boolean("split", false);
  query.device_time = root.choice("time", "record", {"record", "device"}) == "device";
  query.keep = to_millis(root.duration("keep", Duration{}));
  query.timeout = root.duration("timeout", seconds(20));
  query.memory = read_size(root, "memory", 256 << 20);
  query.scratch = read_size(root, "scratch", std::int64_t{8} << 30);
  read_sources(root, query);
  read_windows(root, query);
  read_start(root, query);
  const config::Table tables = root.table("tables");
  for (const std::string& name : tables.keys()) {
    if (root.table("from").has(name)) tables.refuse(name, "a name that no topic in `from` has");
    query.tables.push_back(read_table(tables, name, path));
  }
  TRY(document.finish());
  return query;
}

Result<Millis> parse_time(std::string_view text) {
  const auto time = text::parse_iso8601(text);
  if (!time) return Error{Code::invalid, "expected a time in ISO 8601"};
  return time->wall().value();
}

}  // namespace edgelog::streams
