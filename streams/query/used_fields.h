#pragma once
// The fields that a query reads from each topic, so that no mapping takes them away unnoticed.
#include <map>
#include <set>

#include "streams/query/query.h"

namespace edgelog::streams {

inline std::map<std::string, std::set<std::string>> used_fields(const Query& query) {
  std::map<std::string, std::set<std::string>> by_topic;
  const auto add = [&by_topic](const std::string& topic, const std::vector<Field>& fields) {
    for (const Field& field : fields)
      if (!topic.empty() && !field.hidden) by_topic[topic].insert(field.name);
  };
  for (const Source& source : query.sources) add(source.topic, source.declared);
  for (const TableSpec& table : query.tables) add(table.topic, table.fields);
  return by_topic;
}

}  // namespace edgelog::streams
