#include "streams/query/query.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/text/iso8601.h"
#include "common/text/strings.h"
#include "streams/query/alarm.h"
#include "streams/query/counter_calls.h"
#include "streams/query/keys.h"
#include "streams/query/written_readings.h"

namespace edgelog::streams {
namespace {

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
    if (std::ranges::count(spec.fields, Type::reading, &Field::type) > 0)
      table.refuse("fields", R"("number" for the numbers of a file; "reading" is for the fields of a topic)");
    spec.file = table.required_text("file");
    spec.table = table.text("table", name);
    spec.encoding = table.text("encoding", "");
    if (table.has("decimal")) spec.decimal = table.choice("decimal", ".", {".", ","});
    if (table.has("dates")) spec.dates = table.choice("dates", "day-first", {"day-first", "month-first"});
  } else {
    spec.file = tables.required_text(name);
  }
  spec.file = path.parent_path() / spec.file;
  return spec;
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

std::vector<std::string> Query::topics() const {
  std::vector<std::string> all;
  for (const Source& source : sources)
    if (std::ranges::find(all, source.topic) == all.end()) all.push_back(source.topic);
  return all;
}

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
  const auto document = TAKE(config::Document::from_file(path));
  return read_query(document, path);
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
  for (const char* column : {"event_time", "arrival_time", "time_uncertain"})
    query.names_times |= text::lower_case(query.sql).find(column) != std::string::npos;
  query.nulls_last = root.choice("nulls", "least", {"least", "last"}) == "last";
  query.has_default_strict = !root.has("strict");
  query.strict = root.boolean("strict", true);
  query.to = root.text("to", "");
  check_topic(root, "to", query.to);
  query.split = root.boolean("split", false);
  query.keep = read_span(root, "keep");
  query.timeout = root.duration("timeout", seconds(20));
  query.memory = read_size(root, "memory", 256 << 20);
  query.scratch = read_size(root, "scratch", std::int64_t{8} << 30);
  read_sources(root, query);
  read_windows(root, query);
  read_counters(root, query);
  add_written_readings(query);
  read_start(root, query);
  read_alarm(root, query);
  const config::Table tables = root.table("tables");
  for (const std::string& name : tables.keys()) {
    if (root.table("from").has(name)) tables.refuse(name, "a name that no topic in `from` has");
    if (root.table("around").has(name)) tables.refuse(name, "a name that no view in `around` has");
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
