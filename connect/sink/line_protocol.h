#pragma once
// Turns records into lines of InfluxDB's line protocol. The topic is the measurement; site, device and partition are
// tags; each top-level field of the JSON is a field, and so is each nested number and boolean. One thread.
//
// InfluxDB overwrites a point that has the same tags and time. Events have milliseconds, so the six digits below them
// carry the offset: two events of one millisecond both stay, and a record that is sent again replaces itself.
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::connect {

struct LineEvent {
  std::string_view topic;
  std::int32_t partition = 0;
  std::int64_t offset = 0, time_ms = 0;
  std::string_view key, value;
  // Set for the result of a query's window. The tag edgelog_query then takes the place of the partition, and `offset`
  // is the number of the row, so that a correction overwrites the point.
  std::string_view query = {};
};

class LineProtocol {
 public:
  // VictoriaMetrics would store text as 0, so `numbers_only` leaves it out.
  explicit LineProtocol(bool numbers_only) : numbers_only_(numbers_only) {}

  // Appends one line. Code::invalid if the value is no JSON object or the time does not fit; nothing is appended then.
  Status append(const LineEvent& event, std::string& lines);
  // A field has one type, at first that of its first value. Values of other types go to NAME_number, NAME_text or
  // NAME_flag. Returns whether the server's complaint told a field's type that was not known.
  bool learn_from(std::string_view complaint);
  // Whether a field has got its type from a value or a complaint since learn_field_keys().
  bool is_unsure() const { return is_unsure_; }
  // Takes the answer to field_keys_query(), which may be empty. InfluxDB checks types only within a week's shard, so
  // without it a restart could move a series to another field.
  void learn_field_keys(std::string_view answer);

 private:
  void add_nested(const std::string& path, std::string_view json, int depth);
  std::string name_for(std::string_view topic, std::string name, std::string_view type);

  const bool numbers_only_;
  std::map<std::string, std::string, std::less<>> types_;  // InfluxDB's name of the type, by "TOPIC FIELD"
  bool is_unsure_ = false;
  json::Reader reader_;
  std::vector<json::Field> fields_;
  std::deque<std::string> nested_names_;  // Of the last of fields_.
};

// The form that asks for the types of these topics' fields, and where to post it, given the URL for writing.
std::string field_keys_query(const std::vector<std::string>& topics);
std::string query_url(std::string_view write_url);
// The form that deletes the point of a window's result.
std::string delete_point_query(const LineEvent& result);

}  // namespace edgelog::connect
