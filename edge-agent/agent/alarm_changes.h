#pragma once
// Finds the events in which an alarm begins or ends, among the many in which a detector repeats its state. A wrong
// answer costs only a commit, or the wait for the next one. Driver's thread.
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::agent {

class AlarmChanges {
 public:
  // Call it for each event that is stored. A field that was not seen before counts as having been false.
  bool changes(std::string_view key, std::string_view value);

 private:
  bool changes(std::string_view key, const json::Field& field);

  json::Reader reader_;
  std::vector<json::Field> fields_;
  std::map<std::uint64_t, std::uint64_t> not_false_;  // hashes: of key and field, and of its value
};

}  // namespace edgelog::agent
