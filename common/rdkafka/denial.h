#pragma once
// Reads a lack of rights from a reader's problem(). librdkafka passes on the broker's words there.
// Requests that fail for that cause give Code::denied.
#include <string_view>

namespace edgelog::rdkafka {

inline bool is_group_denial(std::string_view problem) {
  return problem.find("Group authorization failed") != std::string_view::npos;
}

inline bool is_topic_denial(std::string_view problem) {
  return problem.find("Topic authorization failed") != std::string_view::npos;
}

}  // namespace edgelog::rdkafka
