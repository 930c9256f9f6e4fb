#include "streams/trial/json_lines.h"

#include <fmt/format.h>

#include <map>

#include "common/csv/lines.h"
#include "common/csv/time_reader.h"
#include "common/text/history.h"
#include "common/text/printable.h"
#include "common/text/uncertain_time.h"
#include "common/text/utf8.h"

namespace edgelog::streams {

Status JsonLines::open() {
  auto database = TAKE(sqlite::Database::open(":memory:"));
  database_ = std::move(database);
  auto members = database_.prepare("SELECT key, value FROM json_each(?)");
  auto leaves = database_.prepare(
      "SELECT group_concat(fullkey || '=' || quote(iif(type = 'real' AND atom = round(atom), CAST(atom AS INTEGER), "
      "atom))) "
      "FROM (SELECT * FROM json_tree(?) ORDER BY fullkey)");
  if (!members || !leaves) return (members ? leaves : members).error();
  members_ = std::move(*members);
  leaves_ = std::move(*leaves);
  return Ok{};
}

Status JsonLines::read(const std::string& path, const std::function<Status(const LineRecord&)>& take) {
  auto lines = TAKE(csv::LineReader::open(path));
  text::Line line;
  for (auto more = lines.next(line); !more || *more; more = lines.next(line)) {
    if (!more) return more.error();
    if (text::trim(line.text).empty()) continue;
    const auto record = parse(line.text, static_cast<std::int64_t>(line.number));
    if (!record)
      return Error{Code::invalid,
                   fmt::format("{}line {}: {}", path == "-" ? "" : path + ", ", line.number, record.error().what)};
    if (!record->fence) TRY(take(*record));
  }
  return Ok{};
}

Result<LineRecord> JsonLines::parse(std::string_view line, std::int64_t number) {
  std::map<std::string, std::optional<std::string>, std::less<>> members;
  members_.bind(1, line);
  for (auto more = members_.step(); more && *more; more = members_.step())
    members[std::string(members_.text(0))] =
        members_.is_null(1) ? std::nullopt : std::optional<std::string>(members_.text(1));
  members_.reset();
  const auto integer = [&](const char* name, std::int64_t fallback) {
    std::string text = members[name].value_or("");
    if (text.ends_with(".0")) text.resize(text.size() - 2);  // as data frames and spreadsheets export whole numbers
    const auto parsed = config::parse_integer(text);
    return parsed ? *parsed : fallback;
  };
  LineRecord record;
  const bool from_kcat = members.contains("payload") && members.contains("ts");
  record.wrapped =
      from_kcat || (members.contains("offset") && members.contains("bytes") && members.contains("headers"));
  record.topic = members["topic"].value_or("");
  record.key = members["key"].value_or("");
  const std::optional<std::string>& time = members["time_ms"];
  record.timestamp = time ? integer("time_ms", csv::instant_in(*time).value_or(no_time)) : integer("ts", -1);
  if (record.timestamp == no_time)
    return Error{Code::invalid, fmt::format("time_ms: expected milliseconds since 1970, or a time with its UTC offset "
                                            "such as 2026-01-01T00:00Z, got {}",
                                            text::printable(time.value_or("").substr(0, 40)))};
  // In a topic, the timestamp of a window's result is the window's start.
  if (!record.wrapped) record.timestamp = integer("window_start_ms", record.timestamp);
  record.offset = number;
  record.value = line;
  if (!record.wrapped) return record;
  record.partition = static_cast<std::int32_t>(integer("partition", 0));
  record.offset = integer("offset", number);
  record.value = members[from_kcat ? "payload" : "value"];
  read_headers(members["headers"].value_or("[]"), record);
  return record;
}

// kcat 1.7 writes [name, value, name, value]; other tools write an object.
void JsonLines::read_headers(std::string_view headers, LineRecord& record) {
  std::vector<std::string> parts;
  members_.bind(1, headers);
  for (auto more = members_.step(); more && *more; more = members_.step()) {
    if (headers.starts_with('{')) parts.emplace_back(members_.text(0));
    parts.emplace_back(members_.text(1));
  }
  members_.reset();
  for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
    if (parts[i] == "edgelog.clock") record.clock = parts[i + 1];
    if (parts[i] == "edgelog.time") record.device_time = parts[i + 1];
    if (parts[i] == "edgelog.taken") record.taken = parts[i + 1];
    if (parts[i] == task_header) record.task = parts[i + 1];
    if (parts[i] == row_header) record.row = parts[i + 1];
    if (parts[i] == source_header) record.source = parts[i + 1];
    record.uncertain |= parts[i] == text::uncertain_header;
    record.imported |= parts[i] == text::import_header;
    record.fence |= parts[i] == "edgelog.fence";
  }
}

Result<std::string> JsonLines::canonical(std::string_view text) {
  if (!leaves_.bind(1, text).step()) return Error{Code::invalid, "expected JSON"};
  std::string leaves(leaves_.text(0));
  leaves_.reset();
  return leaves;
}

}  // namespace edgelog::streams
