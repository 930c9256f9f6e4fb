#pragma once
// Records from lines of JSON: the output of `kcat -J` or `edgelog consume --json`, or plain objects with `key` and
// `time_ms` among their fields.
// kcat copies the bytes of binary headers into its strings; SQLite's JSON parser accepts that, and strict ones do not.
#include <functional>
#include <optional>
#include <string>

#include "common/sqlite/database.h"
#include "streams/query/output.h"

namespace edgelog::streams {

struct LineRecord {
  std::string topic;  // empty: the line names none
  std::int32_t partition = 0;
  std::int64_t offset = 0;  // or the number of the line
  Millis timestamp = -1;
  std::string key;
  std::optional<std::string> value;
  std::string clock, device_time, taken, task, row;  // from the headers
  bool wrapped = false;                              // the value is a member of the line
  std::string source;                                // the header edgelog.relay
  bool uncertain = false;
  bool imported = false;
  bool fence = false;
};

class JsonLines {
 public:
  Status open();
  // Skips blank lines and agents' fence records. A line that is no JSON is a record with that value. A
  // `time_ms` that tells no instant is an error.
  Status read(const std::string& path, const std::function<Status(const LineRecord&)>& take);
  // Equal for JSON texts that differ only in spaces, in the order of members, or as 3 and 3.0 do.
  Result<std::string> canonical(std::string_view text);

 private:
  Result<LineRecord> parse(std::string_view line, std::int64_t number);
  void read_headers(std::string_view headers, LineRecord& record);

  sqlite::Database database_;
  sqlite::Statement members_, leaves_;
};

}  // namespace edgelog::streams
