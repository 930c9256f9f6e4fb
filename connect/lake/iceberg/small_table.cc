#include "connect/lake/iceberg/small_table.h"

#include "connect/lake/iceberg/table.h"
#include "connect/lake/parquet/writer.h"

namespace edgelog::lake {

Status replace_rows(bucket::Bucket& bucket, const std::string& prefix, const Columns& columns, const Rows& rows,
                    WallMillis now, const bucket::Limits& limits) {
  constexpr Duration history = seconds(300);  // No query of a small table runs longer.
  auto table = Table::claim({&bucket, prefix, limits}, {columns, false, fresh_uuid(), history}, now);
  if (!table) return table.error();
  Change change{.columns = columns};
  for (const DataFile* file : table->files()) change.removed.insert(file->name);
  if (rows.count > 0) {
    parquet::Writer writer(columns, parquet::used_columns(rows, {0, rows.count}));
    writer.add(rows, {0, rows.count});
    const auto file = table->upload(writer.finish(), {.rows = static_cast<std::int64_t>(rows.count)}, 0);
    if (!file) return file.error();
    change.added.push_back(*file);
  }
  return table->commit(std::move(change), now);
}

}  // namespace edgelog::lake
