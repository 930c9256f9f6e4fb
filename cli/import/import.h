#pragma once
// The import of one file. It looks at the file and the log, and writes once the user agrees. README.md has the
// invariants.
#include <deque>
#include <functional>
#include <memory>

#include "cli/import/file/event_file.h"
#include "cli/import/target.h"

namespace edgelog::ops::importing {

struct ImportOptions {
  FileOptions file;
  std::string site, topic;
  std::string overlap;  // skip, add or empty
  bool again = false;
  bool makes_total = false;                  // Its meters count towards the building's total.
  bool anyway = false;                       // It does not stop for rows that repeat, are unusable, or would be lost.
  bool beside = false;                       // They count beside the meters that the total has.
  std::vector<std::string> takes_over = {};  // Or they measure the same as these.
};

// Of the file's `events`, `present` were dealt with by an earlier run, and `skipped` overlap.
struct ImportCounts {
  std::int64_t rows = 0, unusable = 0, events = 0, present = 0, skipped = 0, written = 0;

  std::int64_t wanted() const { return events - present - skipped; }
};

class Import {
 public:
  using Say = std::function<void(const std::string&)>;
  // `say` gets the preview, line by line.
  Import(ImportOptions options, Say say);
  ~Import();

  Status look_at_file();
  EventFile& file();
  // Call it before look_at_log(), if the file is to replace the events of its periods. The import then has this id.
  void replace_as(std::string id);
  // The cluster knows all topics. Neither call changes anything. `all` has this one, and those before it count as
  // imported.
  Status look_at_log(Cluster& cluster, const std::deque<Import>& all);
  // Call it before write() if other files have been written since. It shows no preview.
  Status look_again(Cluster& cluster);
  // The topic exists.
  Status write(Cluster& cluster);
  const ImportCounts& counts() const;
  const Target& target() const;
  const std::string& id() const;
  // The keys of its meters.
  std::vector<std::string> meters() const;

 private:
  struct Run;
  std::unique_ptr<Run> run_;
};

}  // namespace edgelog::ops::importing
