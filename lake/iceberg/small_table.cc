#include "lake/iceberg/small_table.h"

#include "lake/parquet/writer.h"

namespace edgelog::lake {

Status replace_rows(bucket::Bucket& bucket, const std::string& prefix, const Columns& columns, const Rows& rows,
                    History history, WallMillis now, const bucket::Limits& limits) {
  return update_rows(
      {&bucket, prefix, limits}, columns, [&](const Table&) { return Result<Rows>(rows); }, history, now);
}

Status update_rows(Folder folder, const Columns& columns, const std::function<Result<Rows>(const Table&)>& make,
                   History history, WallMillis now) {
  constexpr Duration query_max = seconds(900);  // An analyst's clock may be so far behind.
  auto table = TAKE(Table::claim(std::move(folder), {columns, false, fresh_uuid(), query_max}, now));
  const auto made = TAKE(make(table));
  const Rows& rows = made;
  Change change{.columns = columns, .ends_history = history == History::ended};
  for (const DataFile* file : table.files()) change.removed.insert(file->name);
  if (rows.count > 0) {
    parquet::Writer writer(columns);
    writer.add(rows, {0, rows.count});
    const auto file = TAKE(table.upload(writer.finish(), {.rows = static_cast<std::int64_t>(rows.count)}, 0));
    change.added.push_back(file);
  }
  TRY(table.commit(std::move(change), now));
  return table.delete_expired_files();
}

}  // namespace edgelog::lake
