#pragma once
// No site resends an import or a replay, so a restore takes the later ones from the log. Lakes and sinks keep their
// rows. The restore therefore keeps their records and marks them as lost: an undo finds them, and until then no import
// or replay stores their events a second time.
#include <set>
#include <vector>

#include "cli/backup/present_log.h"
#include "cli/backup/stored_table.h"

namespace edgelog::backup {

class LostImports {
 public:
  // Takes the records of the log that the restore replaces. What cannot be read there is not kept.
  void read_present(PresentLog& present);
  // `replacements` are imports that cannot be undone, and need only be repeated.
  Status add_records(broker::Store& store, const broker::Controller& controller,
                     const std::set<std::string>& replacements, WallMillis at);
  // After add_records().
  const std::vector<std::string>& report() const { return report_; }

 private:
  TableRows records_;
  std::vector<std::string> report_;
};

}  // namespace edgelog::backup
