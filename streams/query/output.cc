#include "streams/query/output.h"

#include <fmt/format.h>

#include "common/json/writer.h"

namespace edgelog::streams {

Output retraction(std::string key, Millis window) {
  return {std::move(key), fmt::format("{}{}{}", window_member, window, text::retraction_ending), window};
}

std::string flat_json(const Output& result) {
  std::string text = R"({"key":)" + (result.key.empty() ? "null" : json::quoted(result.key));
  if (!window_of(result.value) && result.value.find(R"("time_ms":)") == std::string::npos)
    text += fmt::format(R"(,"time_ms":{})", result.time);
  return result.value.size() <= 2 ? text + '}' : text + ',' + result.value.substr(1);
}

std::string dead_letter_json(const Query& query, const DeadLetter& letter) {
  const auto excerpt = [](std::string_view text) {
    return text.empty() ? "null" : json::quoted(text.substr(0, 16 << 10));
  };
  const auto [from, to] = letter.in_doubt;
  const std::string doubt = from < to ? fmt::format(R"(,"from_ms":{},"to_ms":{})", from, to) : "";
  return fmt::format(R"({{"query":"{}","reason":{},"topic":"{}","partition":{},"offset":{},"key":{},"value":{}{}}})",
                     query.name, excerpt(letter.reason), letter.topic, letter.partition, letter.offset,
                     excerpt(letter.key), excerpt(letter.value), doubt);
}

}  // namespace edgelog::streams
