#include "connect/port/table_store.h"

#include "common/base/hash.h"
#include "common/text/iso8601.h"

namespace edgelog::connect {

std::string table_word(const std::string& table, const TableRules& rules) {
  return " >" + std::to_string(fnv1a(folded(table, rules.ignores_case))) + '.';
}

std::optional<std::int64_t> stored_time(std::string_view written) {
  const auto time = text::parse_iso8601(written);
  return time ? std::optional(time->wall().value()) : time_in(written);
}

void StoredTimes::add(const std::string& key, std::string_view written, bool by_device) {
  if (const auto ms = stored_time(written)) by_key[key] = {*ms, by_device};
}

OwnTable StoreSettings::own_table(NewTable shape) const {
  OwnTable own;
  if (!shape.for_events) return own;
  for (const EventColumn& column : event_columns_for(rules, on_create)) own.event_columns.emplace_back(column.name);
  return own;
}

}  // namespace edgelog::connect
