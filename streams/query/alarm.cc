#include "streams/query/alarm.h"

#include <algorithm>

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::streams {

void read_alarm(const config::Table& root, Query& query) {
  constexpr std::size_t title_bytes_max = 200;
  if (!root.has("alarm")) return;
  query.alarm = text::trim(root.text("alarm", ""));
  const auto is_control = [](char c) { return (c & 0xff) < ' '; };
  if (query.alarm.empty() || query.alarm.size() > title_bytes_max || std::ranges::any_of(query.alarm, is_control))
    root.refuse("alarm", R"(a title of one line and up to 200 bytes, such as "Freezer too warm")");
  if (query.to.empty()) root.refuse("alarm", "`to` beside it: alarms are read from the topic of the results");
  // Nobody wants the alarms of last week from a query that was written today.
  if (!root.has("start")) query.start_latest = true;
}

std::vector<std::pair<const char*, std::string>> alarm_headers(const Query& query) {
  if (query.alarm.empty()) return {};
  std::vector<std::pair<const char*, std::string>> headers{{alarm_header, query.alarm}};
  // A column's name does not show where its values come from, so any mention of these fields marks the results.
  const std::string file = text::lower_case(query.text);
  if (file.find("person") != std::string::npos || file.find("card") != std::string::npos)
    headers.emplace_back("edgelog.personal", "1");
  return headers;
}

}  // namespace edgelog::streams
