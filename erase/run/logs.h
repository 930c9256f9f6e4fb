#pragma once
// Searches the log for the events that requests name, and hides them from edgelog's readers.
#include "erase/log/finder.h"
#include "erase/run/store.h"

namespace edgelog::ops::erasing {

using FoundByTopic = std::map<std::string, Found>;

struct LogSearch {
  std::vector<lake::Request> requests;
  LogStarts starts = {};
  LetterIds letters = {};  // of the replayed events that a lake has had
};

// For requests that are not sent yet, which cover all that is there.
Result<FoundByTopic> preview_logs(Cluster& cluster, const LogSearch& search);

// For a log that has got requests or events from elsewhere. It goes by the stored requests for `topic`, or for all
// topics, and returns how many events it has hidden.
Result<std::int64_t> hide_by_stored_requests(Cluster& cluster, const std::string& topic = "");

}  // namespace edgelog::ops::erasing
