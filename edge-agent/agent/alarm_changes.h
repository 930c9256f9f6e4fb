#pragma once
// Finds the events in which an alarm begins or ends, among the many in which a detector repeats its state. They get
// a commit at once, and the room that is reserved for alarms. Driver's thread.
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::agent {

// The event has a field of doors and locks. Older mappings put those into one stream with their readings.
bool tells_of_door(std::string_view value);

class AlarmChanges {
 public:
  // Call it for each event that is stored. A field that was not seen before counts as having been false.
  bool changes(std::string_view key, std::string_view value) { return read(key, value, Question::stored); }
  // The same for an event that may not be stored.
  bool would_change(std::string_view key, std::string_view value) { return read(key, value, Question::certain); }
  // Here a field's first `false` counts too: it may end an alarm that began before this object saw any event.
  bool may_change(std::string_view key, std::string_view value) { return read(key, value, Question::possible); }
  // In place of changes(), for an object that follows only dangers. It parses no event that names none.
  bool begins_danger(std::string_view key, std::string_view value);

 private:
  enum class Question : std::uint8_t { stored, certain, possible };
  bool parse(std::string_view value);
  bool read(std::string_view key, std::string_view value, Question question);
  bool changes(std::string_view key, const json::Field& field, Question question);
  bool turns_on(std::string_view key, const json::Field& field, bool pulse);

  json::Reader reader_;
  std::vector<json::Field> fields_;
  std::map<std::uint64_t, std::uint64_t> not_false_;  // hashes: of key and field, and of its value
  std::set<std::uint64_t> seen_;                      // of key and field
  std::set<std::uint64_t> amounts_;                   // likewise; those that have held a reading
};

}  // namespace edgelog::agent
