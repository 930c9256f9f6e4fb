#pragma once
// Searches the log for the events that requests name, and hides them from edgelog's readers.
#include "ops/erase/finder.h"

namespace edgelog::ops::erasing {

using FoundByTopic = std::map<std::string, Found>;

struct LogSearch {
  std::vector<lake::Request> requests;
  // In a topic that is listed here, the events lie in these partitions, at these offsets or later.
  std::map<std::string, std::map<PartitionIndex, std::int64_t>> starts = {};
  LetterIds letters = {};  // of the replayed events that a lake has had
};

// For requests that are not sent yet, which cover all that is there.
Result<FoundByTopic> preview_logs(Cluster& cluster, const LogSearch& search);

struct Hidden {
  std::map<std::string, std::int64_t> listed;  // by topic
  FoundByTopic last;                           // What it still has as shown is not hidden.

  std::int64_t events() const;
};
// It ends with a search that finds nothing more, since a site may be delivering earlier events right now.
Status hide_events(Cluster& cluster, const LogSearch& search, Hidden& hidden);
// For a log that has got requests or events from elsewhere. It goes by the stored requests for `topic`, or for all
// topics, and returns how many events it has hidden.
Result<std::int64_t> hide_by_stored_requests(Cluster& cluster, const std::string& topic = "");

}  // namespace edgelog::ops::erasing
