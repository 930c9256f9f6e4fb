#pragma once
// The requests to erase, and the undone imports, as one sink obeys them. One thread.
#include <functional>
#include <set>
#include <vector>

#include "connect/port/log.h"

namespace edgelog::connect {

using RecordSet = std::set<const Record*>;

// With rows = "latest", gives the keys of a topic's undone replays their rows back. Repeating it changes nothing.
using RestoreRows = std::function<Status(const std::string& topic)>;

// This one knows no request, which suits a trial.
class Erasures {
 public:
  virtual ~Erasures() = default;
  // The sink begins again, and its log or its database may have been restored.
  virtual void restart() {}
  // Call it in each turn. It reads new requests, deletes their rows, and reports that. Its failures stop no copying.
  virtual void obey(const RestoreRows& /*restore*/) {}
  // Those that must not be written anywhere. If it fails, nobody knows which they are.
  virtual Result<RecordSet> covered(const std::vector<Record>& /*records*/) { return RecordSet(); }
};

}  // namespace edgelog::connect
