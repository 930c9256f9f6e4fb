#pragma once
// Keeps records, in scratch files if they are many, and replays them as the service takes a backlog: each partition in
// its own order, and the partitions merged by time. One thread.
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "streams/engine/event.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

class Recording {
 public:
  Recording(const Query& query, const std::string& directory) : query_(query), scratch_(directory, query.scratch) {}

  Status add(const Event& event);
  Status replay(const std::function<Status(const Event&)>& take) const;

 private:
  const Query& query_;
  Scratch scratch_;
  std::map<std::pair<std::string_view, std::int32_t>, Bucket> partitions_;  // by topic and number
  std::size_t resident_ = 0;
};

}  // namespace edgelog::streams
