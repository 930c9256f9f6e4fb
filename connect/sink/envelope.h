#pragma once
// Unwraps {"schema": ..., "payload": ...}, which Kafka Connect's JsonConverter writes by default. One thread.
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/json/reader.h"

namespace edgelog::connect {

class Envelope {
 public:
  // Ends the life of the views that open() returned.
  void clear();
  // The payload, or nothing if it is null; a string loses its quotes. Timestamps, dates, times and decimals of its top
  // level become ISO 8601 and numbers. Text that is no envelope is returned as it is.
  std::optional<std::string_view> open(std::optional<std::string_view> text);

 private:
  struct Logical {
    std::string name;
    int scale = 0;
  };
  void learn(std::string_view schema);
  std::string_view convert(std::string_view payload);

  json::Reader json_;
  std::string schema_;                                   // the last one; records of a topic mostly share it
  std::map<std::string, Logical, std::less<>> logical_;  // its fields with a logical type
  std::deque<std::string> converted_;
};

}  // namespace edgelog::connect
