#pragma once
// The queries of this process: one for each file in a directory. For the main thread, except entries().
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "streams/runtime/query_job.h"

namespace edgelog::streams {

// The *.toml files of a directory, or `path` itself if it is a file.
Result<std::vector<std::string>> query_files(const std::string& path);

class Catalog {
 public:
  struct Entry {
    std::shared_ptr<QueryJob> job;  // null if the file has never been good
    std::string error;              // what is wrong with the file now
  };
  using Entries = std::map<std::string, Entry>;

  Catalog(const Environment& environment, std::string directory, http::Readiness& readiness)
      : environment_(environment), directory_(std::move(directory)), readiness_(readiness) {}

  // Starts, restarts and stops queries as their files say. If a file has become wrong, its last good version goes on.
  Status reload();
  // False if a query is still blocked after `limit`.
  [[nodiscard]] bool stop(Duration limit);
  Entries entries() const { return entries_.load(); }

 private:
  Status load(const std::string& path, Entry& entry);

  const Environment& environment_;
  const std::string directory_;
  http::Readiness& readiness_;
  http::Shared<Entries> entries_;
};

}  // namespace edgelog::streams
