#pragma once
// The conditions of an erasure as the user gives them. Pure.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops::erasing {

// An event needs one of the values.
struct Where {
  std::string field;
  std::vector<std::string> values;
  std::map<std::string, std::string> origins = {};  // FILE:LINE, by value, for those of a file
};

// FIELD=VALUE
Result<Where> parse_where(const std::string& given);
// Up to 1,000 values: the column whose header is the field's name, or else the only cell of each row.
Result<Where> parse_values_file(const std::string& field, std::string_view bytes, const std::string& name);
// Refuses conditions that no event can meet, and patterns, since either would pass for a complete erasure.
Status check_conditions(const std::vector<Where>& conditions);

// Those that `site` or `key` names.
std::vector<std::string> named_sites(const std::vector<Where>& conditions);

}  // namespace edgelog::ops::erasing
