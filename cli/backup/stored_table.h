#pragma once
// Reads and extends one of our compacted topics, which have one partition, in a log that no broker has open.
#include <map>
#include <optional>
#include <string>

#include "cloud-broker/controller/controller.h"
#include "cloud-broker/partition/store.h"
#include "cloud-broker/server/internal_log.h"

namespace edgelog::backup {

using TableRows = std::map<std::string, std::string>;  // by key

// Its functions do nothing if the log lacks the topic.
struct StoredTable {
  broker::Store& store;
  const broker::Controller& controller;
  std::string topic;

  Status replay(const broker::InternalLog::Take& take) const;
  // The newest committed value of each key that has this prefix.
  Result<TableRows> rows(std::string_view prefix = {}) const;
  // Without a value, it is a tombstone.
  Status append(std::string_view key, std::optional<std::string_view> value, WallMillis at) const;
};

}  // namespace edgelog::backup
