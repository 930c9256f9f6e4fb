#pragma once
// One run of `edgelog import`: it looks at the file and the log, and writes once the user agrees. README.md has the
// invariants.
#include <functional>
#include <memory>

#include "cli/import/file/options.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops::importing {

struct ImportOptions {
  FileOptions file;
  std::string site, topic;
  std::string overlap;  // skip, add or empty
  bool again = false;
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
  // The cluster knows all topics. Neither call changes anything.
  Status look_at_log(Cluster& cluster);
  Status write(Cluster& cluster);
  const ImportCounts& counts() const;

 private:
  struct Run;
  std::unique_ptr<Run> run_;
};

}  // namespace edgelog::ops::importing
