#include "connect/core/written_table.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "common/base/hash.h"
#include "common/json/builder.h"
#include "common/json/object.h"

namespace edgelog::connect {
namespace {

constexpr std::string_view table_note_prefix = "table/";
constexpr std::array<std::pair<const char*, WrittenTable::Names WrittenTable::*>, 5> noted_lists{
    {{"topics", &WrittenTable::topics},
     {"vanished_topics", &WrittenTable::vanished_topics},
     {"columns", &WrittenTable::columns},
     {"vanished_columns", &WrittenTable::vanished_columns},
     {"successors", &WrittenTable::successors}}};

}  // namespace

void WrittenTable::note_absence() {
  vanished_topics.merge(std::exchange(topics, {}));
  columns.clear();
  vanished_columns.clear();
  successors.clear();
}

void WrittenTable::note_columns(const std::vector<Column>& present) {
  Names absent = std::exchange(columns, {}), added;
  for (const Column& column : present) {
    columns.insert(column.name);
    if (absent.erase(column.name) == 0) added.insert(column.name);
  }
  if (!absent.empty()) successors.merge(added);
  vanished_columns.merge(absent);
}

std::string note_topic_of(const std::string& table, const TableRules& rules) {
  return fmt::format("{}{:x}", table_note_prefix, fnv1a(folded(table, rules.ignores_case)));
}

std::string encode(const WrittenTable& table) {
  json::Builder out;
  out.integer("v", 1).text("table", table.name);
  out.text("key", table.key).text("at", table.at).text("misfits", table.misfits);
  for (const auto& [name, list] : noted_lists) {
    std::vector<std::string> items;
    for (const std::string& item : table.*list) items.push_back(json::quoted(item));
    out.array(name, items);
  }
  return out.json();
}

std::optional<WrittenTable> written_table_in(std::string_view topic, std::string_view last_record) {
  if (!topic.starts_with(table_note_prefix)) return std::nullopt;
  const auto told = json::Object::parse(last_record);
  if (!told || !told->has("table")) return std::nullopt;
  WrittenTable table{
      .name = told->text("table"), .key = told->text("key"), .at = told->text("at"), .misfits = told->text("misfits")};
  for (const auto& [name, list] : noted_lists)
    for (const json::Value& item : told->array(name)) (table.*list).emplace(item.text);
  return table;
}

}  // namespace edgelog::connect
