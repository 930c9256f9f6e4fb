#pragma once
// The field of a condition that `edgelog erase` has followed from the events into a query's results. It is written as
// FIELD=COLUMN,COLUMN, and is met in any of those columns. With none, the value matches only loosely. A field that a
// user names has no equals sign.
#include <algorithm>
#include <set>

#include "common/text/strings.h"
#include "erase/request/request.h"

namespace edgelog::lake {

inline std::string followed_field(std::string_view field, const std::set<std::string>& columns) {
  std::string list;
  for (const std::string& column : columns) list.append(list.empty() ? "" : ",").append(column);
  return std::string(field) + '=' + list;
}

inline bool is_followed(const Condition& condition) { return condition.field.find('=') != std::string::npos; }

// As the user named it.
inline std::string asked_field(const Condition& condition) {
  return condition.field.substr(0, condition.field.find('='));
}

// Whether the value of a field that a user names is a path, which may have keys below it.
inline bool is_path_field(std::string_view field) {
  const std::string name = text::lower_case(field);
  return name == "key" || name == "device";
}

// The fields or columns in which a condition with this field is met, in lower case.
inline std::vector<std::string> names_in_field(std::string_view field) {
  const std::size_t equals = field.find('=');
  if (equals == std::string_view::npos) return {text::lower_case(field)};
  return text::split(text::lower_case(field.substr(equals + 1)), ',');
}

inline bool is_met_in_key(const Condition& condition) {
  return std::ranges::any_of(names_in_field(condition.field), [](const std::string& name) {
    return name == "key" || name == "site" || name == "device";
  });
}

}  // namespace edgelog::lake
