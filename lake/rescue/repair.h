#pragma once
// Makes a readable table of what remains of a damaged one. Intact files stay. Rows of lost files are taken from files
// that the table no longer names or never named, such as those from before a merge, unless the table has them already,
// they were erased, have expired or may have been corrected, or the worker is going to read them from the log. Workers
// may run meanwhile.
#include <functional>

#include "lake/rescue/inventory.h"
#include "lake/tables/gap_table.h"

namespace edgelog::lake {

struct RepairPlan {
  bool is_whole = false, has_version = true;
  std::vector<std::string> lost_files = {};
  std::int64_t kept_rows = 0, salvaged_rows = 0;
  std::optional<Gap> gap = {};  // Nothing if no row is lost.
};

class Repair {
 public:
  using RetentionOf = std::function<Duration(const Progress&)>;
  Repair(bucket::Bucket& bucket, std::string topic, RetentionOf retention_of, GoingOn going_on)
      : folder_{&bucket, topic_prefix(topic)},
        topic_(std::move(topic)),
        retention_of_(std::move(retention_of)),
        going_on_(std::move(going_on)) {}

  // Reads every file, and changes nothing.
  Result<RepairPlan> plan(WallMillis now);
  // Records the gap and commits. It fails if more is lost by now than `agreed` says. Code::exists if a worker came
  // between; calling again is safe. `seed` keeps the names of its files apart from those of a worker.
  Result<RepairPlan> perform(const RepairPlan& agreed, WallMillis now, std::uint64_t seed);

 private:
  // Gets each group of salvaged rows, and the table's age when it stored them.
  using Take = std::function<Status(Rows rows, std::int64_t stored_ms)>;
  Result<RepairPlan> salvage(const Inventory& inventory, WallMillis now, const Take& take);

  const Folder folder_;
  const std::string topic_;
  const RetentionOf retention_of_;
  const GoingOn going_on_;
  CheckedFiles checked_;
};

}  // namespace edgelog::lake
