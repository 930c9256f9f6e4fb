#pragma once
// The queries of this process: one for each file in a directory. For the main thread, except entries().
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "streams/runtime/query_job.h"
#include "streams/runtime/roster.h"

namespace edgelog::streams {

// The *.toml files of a directory, or `path` itself if it is a file.
Result<std::vector<std::string>> query_files(const std::string& path);

// Reads the files, and refuses those that cannot follow another one. `links` receives how the good ones are linked, and
// `running`, which are the queries that go on in the place of a file that has become wrong.
std::vector<Result<Query>> read_queries(const std::vector<std::string>& files,
                                        const std::map<std::string, const Query*>& running, Links& links);

class Catalog {
 public:
  struct Entry {
    std::shared_ptr<QueryJob> job;  // null if the file has never been good
    std::string error;              // what is wrong with the file now
  };
  using Entries = std::map<std::string, Entry>;

  Catalog(Environment environment, std::string directory, http::Readiness& readiness);

  // Starts, restarts and stops queries as their files say. If a file has become wrong, its last good version goes on.
  Status reload();
  // False if a query is still blocked after `limit`.
  [[nodiscard]] bool stop(Duration limit);
  Entries entries() const { return entries_.load(); }

 private:
  Status load(Result<Query> query, Entry& entry);

  Environment environment_;
  const std::string directory_;
  http::Readiness& readiness_;
  Roster roster_{environment_, directory_, readiness_};
  http::Shared<Entries> entries_;
};

}  // namespace edgelog::streams
