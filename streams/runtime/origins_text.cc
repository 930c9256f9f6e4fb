#include "streams/runtime/origins_text.h"

#include "common/text/strings.h"

namespace edgelog::streams {
namespace {

using ColumnsAndFields = std::set<std::pair<std::string, std::string>>;

// For the lake's matcher, a result's `site` and `device` are the parts of its key, unless it has such columns.
void add_parts_of_key(std::set<std::string>& columns, ColumnsAndFields& pairs) {
  for (const char* const part : {"site", "device"})
    if (columns.contains("key") && columns.insert(part).second && pairs.contains({"key", "key"}))
      pairs.emplace(part, part);
  if (pairs.contains({"site", "site"}) && pairs.contains({"device", "device"})) pairs.emplace("key", "key");
}

bool needs_escape(const std::string& name) {
  return std::ranges::any_of(name, [](unsigned char c) { return c < ' '; }) ||
         name.find_first_of(R"(,="\)") != std::string::npos;
}

// What is left out is not erased, but counted and listed by the command.
std::string list_of(const std::vector<ColumnsAndFields::value_type>& pairs) {
  constexpr std::size_t bytes_max = 400;
  std::string list;
  bool is_whole = true;
  for (const auto& [column, field] : pairs) {
    const std::string entry = column == field ? column : column + '=' + field;
    const bool fits = !needs_escape(column + field) && list.size() + entry.size() < bytes_max;
    if (fits) list += entry + ',';
    is_whole &= fits;
  }
  return is_whole ? list : list + '*';
}

}  // namespace

std::string origins_text(const std::vector<ResultField>& results, const std::string& topic) {
  std::set<std::string> columns;
  ColumnsAndFields pairs;
  for (const ResultField& result : results) {
    columns.insert(text::lower_case(result.name));
    for (const auto& [its_topic, field] : result.fields)
      if (its_topic == topic) pairs.emplace(text::lower_case(result.name), field);
  }
  add_parts_of_key(columns, pairs);
  std::vector listed(pairs.begin(), pairs.end());
  for (const auto& [column, field] : pairs) columns.erase(column);
  for (const std::string& column : columns) listed.emplace_back(column, "");
  return list_of(listed);
}

}  // namespace edgelog::streams
