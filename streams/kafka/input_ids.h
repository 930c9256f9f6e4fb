#pragma once
// A topic's offsets are deleted with it, so only a query's results can tell that an input was created again. Some of
// them name the ids of the topics that they were computed from. One thread.
#include <map>
#include <string>
#include <string_view>

#include "streams/kafka/assignment.h"

namespace edgelog::streams {

inline constexpr const char* inputs_header = "edgelog.inputs";

class InputIds {
 public:
  void look_up(const Assignment& task);
  // Empty if no id is known.
  const std::string& header() const { return header_; }
  // Whether a result with this header names an id that the topic is not known to have now.
  bool is_replaced(const std::string& topic, std::string_view header) const;

 private:
  std::map<std::string, std::string> ids_;  // by topic
  std::string header_;
};

}  // namespace edgelog::streams
