#pragma once
// Finds the events in which an alarm begins or ends, among the many in which a detector repeats its state. They get
// a commit at once, and the room that is reserved for alarms. Driver's thread.
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::agent {

class AlarmChanges {
 public:
  // Call it for each event that is stored. A field that was not seen before counts as having been false.
  bool changes(std::string_view key, std::string_view value) { return read(key, value, true); }
  // The same for an event that may not be stored.
  bool would_change(std::string_view key, std::string_view value) { return read(key, value, false); }

 private:
  bool read(std::string_view key, std::string_view value, bool remember);
  bool changes(std::string_view key, const json::Field& field, bool remember);

  json::Reader reader_;
  std::vector<json::Field> fields_;
  std::map<std::uint64_t, std::uint64_t> not_false_;  // hashes: of key and field, and of its value
};

}  // namespace edgelog::agent
