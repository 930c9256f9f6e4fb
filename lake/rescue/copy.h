#pragma once
// Copies a lake while its workers write. The copy is a lake of its own, which readers and workers can open in place.
#include <functional>
#include <string>
#include <vector>

#include "lake/rescue/accounting.h"

namespace edgelog::lake {

struct CopiedTable {
  std::string name;
  std::int64_t rows = 0;
  std::int64_t files = 0, bytes = 0;  // What had to be sent.
  Removals removed = {};
  std::string refusal = {};  // If it is not empty, the table's copy is as it was.
};

struct CopyOptions {
  // The retention of a table, whose progress may state its own. 0 is unlimited.
  std::function<Duration(const std::string& table, const Progress& progress)> retention_of;
  std::function<void(const CopiedTable&)> on_progress = [](const CopiedTable&) {};
  WallMillis now{};
};

// One table's fault stops no other. A table's copy changes in one step, after all its files have arrived.
Result<std::vector<CopiedTable>> copy_lake(bucket::Bucket& source, bucket::Bucket& destination,
                                           const CopyOptions& options);
// Only the table that `table` names, without the lake's other records.
Status copy_table(bucket::Bucket& source, bucket::Bucket& destination, const CopyOptions& options, CopiedTable& table);
// Call it after copy_table(): the requests to erase, and the gaps that concern this table. Workers may run.
Status copy_records_of(const std::string& table, bucket::Bucket& source, bucket::Bucket& destination, WallMillis now);

}  // namespace edgelog::lake
