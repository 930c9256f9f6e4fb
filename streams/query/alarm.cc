#include "streams/query/alarm.h"

#include <algorithm>
#include <cctype>

#include "common/text/personal.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::streams {
namespace {

// A text names a field if it is a JSON path. One such as '%/person.%' selects keys or rows that are people's.
bool text_names_field(std::string_view before, std::string_view literal) {
  if (literal.starts_with('$') || text::trim(before).ends_with("->") || text::trim(before).ends_with("->>"))
    return true;
  for (std::size_t at = 0; at < literal.size(); ++at) {
    const bool begins_word = at == 0 || std::isalpha(literal[at - 1] & 0xff) == 0;
    if (begins_word && (literal.substr(at).starts_with("person") || literal.substr(at).starts_with("card")))
      return true;
  }
  return false;
}

// The names and keywords of a statement in lower case, without its comments and ordinary texts.
std::vector<std::string> words_of_statement(std::string_view statement) {
  const std::string lowered = text::lower_case(statement);
  const std::string_view sql = lowered;
  std::vector<std::string> words;
  for (std::size_t at = 0; at < sql.size();) {
    const std::string_view rest = sql.substr(at);
    const auto size_until = [rest](std::string_view end) { return std::min(rest.find(end, 1), rest.size()); };
    if (rest.starts_with("--") || rest.starts_with("/*")) {
      at += rest[0] == '-' ? size_until("\n") : size_until("*/") + 2;
    } else if (std::string_view("'\"`[").find(rest[0]) != std::string_view::npos) {
      const std::string_view inner = rest.substr(1, size_until(rest[0] == '[' ? "]" : rest.substr(0, 1)) - 1);
      if (rest[0] != '\'' || text_names_field(sql.substr(0, at), inner)) words.emplace_back(inner);
      at += inner.size() + 2;
    } else {
      const std::string_view word = rest.substr(0, rest.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_"));
      if (!word.empty()) words.emplace_back(word);
      at += std::max<std::size_t>(1, word.size());
    }
  }
  return words;
}

}  // namespace

// A result's name does not show where its value comes from, so whatever the query reads marks all its results.
std::string_view personal_mark_of(const Query& query) {
  std::vector<std::string> names = words_of_statement(query.sql), texts;
  const auto add = [&](const std::string& topic, const std::vector<Field>& fields) {
    names.push_back(topic);
    for (const Field& field : fields) {
      names.push_back(text::lower_case(field.name));
      if (field.type == Type::text) texts.push_back(names.back());
    }
  };
  for (const Source& source : query.sources) add(source.topic, source.declared);
  for (const TableSpec& table : query.tables)
    add(table.topic + ' ' + table.table + ' ' + table.file.substr(table.file.rfind('/') + 1), table.fields);
  const bool casts = std::ranges::count(names, "cast") > 0;
  std::erase_if(names, [](const std::string& name) { return !text::is_personal_name(name); });
  if (names.empty()) return {};
  const auto is_text = [&](const std::string& name) { return std::ranges::count(texts, name) > 0; };
  return !casts && std::ranges::all_of(names, is_text) ? text::personal_texts : text::personal_numbers;
}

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
  if (const std::string_view mark = personal_mark_of(query); !mark.empty())
    headers.emplace_back(text::personal_header, mark);
  return headers;
}

}  // namespace edgelog::streams
