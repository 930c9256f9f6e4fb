#include "lake/settings/settings.h"

#include <algorithm>
#include <set>

#include "common/config/table.h"

namespace edgelog::lake {
namespace {

// Kafka's rule for names, without a leading dot, which no key of a bucket may have.
bool names_a_table(const std::string& topic) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !topic.empty() && topic.size() < 250 && topic[0] != '.' && topic.find_first_not_of(allowed) == topic.npos;
}

std::map<std::string, Type> read_column_types(const config::Table& table) {
  static const std::map<std::string, Type> types{
      {"long", Type::integer}, {"double", Type::number}, {"string", Type::text}, {"boolean", Type::boolean}};
  std::map<std::string, Type> columns;
  for (const std::string& field : table.keys())
    if (const auto type = types.find(table.choice(field, "string", {"long", "double", "string", "boolean"}));
        type != types.end())
      columns[field] = type->second;
  return columns;
}

Duration read_retention(const config::Table& table) {
  if (table.scalar("retention") == config::Scalar(std::string("unlimited"))) return {};
  const Duration retention = table.duration("retention", {});
  if (table.has("retention") && retention < seconds(1))
    table.refuse("retention", R"(a duration such as "730d", or "unlimited")");
  return retention;
}

}  // namespace

bool Settings::lists(const std::string& topic) const { return std::ranges::find(topics, topic) != topics.end(); }

std::optional<Duration> Settings::own_retention(const std::string& table, std::optional<std::int64_t> stored_ms) const {
  if (const auto own = table_retentions.find(table); own != table_retentions.end()) return own->second;
  return stored_ms && !lists(table) ? std::optional(milliseconds(*stored_ms)) : std::nullopt;
}

Settings read_settings(const std::string& name, const config::Table& table) {
  Settings lake;
  lake.name = name;
  lake.topics = table.texts("topics", {});
  if (lake.topics.empty() || !std::ranges::all_of(lake.topics, names_a_table))
    table.refuse("topics", "a list of topics by their whole names, such as [\"climate\"]");
  if (std::set(lake.topics.begin(), lake.topics.end()).size() < lake.topics.size())
    table.refuse("topics", "a list that names each topic once");
  lake.store = bucket::read_settings(table);
  lake.columns = read_column_types(table.table("columns"));
  lake.commit_every = table.duration("commit_every", lake.commit_every);
  if (lake.commit_every < milliseconds(100) || lake.commit_every > seconds(3600))
    table.refuse("commit_every", "a duration from 100ms to 1h");
  lake.history = table.duration("history", lake.history);
  if (lake.history < seconds(1) || lake.history > seconds(24 * 3600))
    table.refuse("history", "a duration from 1s to 24h");
  lake.retention = read_retention(table);
  for (const auto& [topic, own] : table.named_tables("tables")) {
    if (!own.has("retention"))
      own.refuse("", R"(retention = "90d"; a name with a dot needs quotes, as in tables."site.doors")");
    lake.table_retentions[topic] = read_retention(own);
  }
  lake.start_over = table.texts("start_over", {});
  lake.union_read = table.boolean("union_read", false);
  if (lake.union_read && !table.has("catalog"))
    table.refuse("union_read", "a [lake." + name + ".catalog] too, through which the readers come");
  lake.keep_free = table.bytes("keep_free", {});
  return lake;
}

}  // namespace edgelog::lake
