#include "cli/backup/later_tables.h"

#include "ops/kafka/recomputations.h"

namespace edgelog::backup {
namespace {

Status make_table_equal(const StoredTable& table, const TableRows& wanted, WallMillis at) {
  auto stale = TAKE(table.rows());
  for (const auto& [key, value] : wanted)
    if (const auto stored = stale.extract(key); !stored || stored.mapped() != value) TRY(table.append(key, value, at));
  for (const auto& [key, value] : stale) TRY(table.append(key, std::nullopt, at));
  return Ok{};
}

}  // namespace

Status keep_later_tables(PresentLog& present, broker::Store& store, const broker::Controller& controller,
                         WallMillis at) {
  for (const auto& [name, topic] : controller.topics()) {
    if (!topic.name.starts_with(ops::tables_topic_prefix)) continue;
    const auto versions = StoredTable{present.store(), present.inventory().controller, topic.name}.rows();
    if (versions && !versions->empty()) TRY(make_table_equal({store, controller, topic.name}, *versions, at));
  }
  return Ok{};
}

}  // namespace edgelog::backup
