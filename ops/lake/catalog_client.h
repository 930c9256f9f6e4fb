#pragma once
// Opens a topic's table through a lake's catalog, with the login of the log:
//
//   GET /union/LAKE/topics/TOPIC/newest                    the number of the newest version, a line break, and its JSON
//   GET /union/LAKE/topics/TOPIC/FILE?offset=N&length=N    a file of the table, or a part of it
#include <memory>

#include "common/lake/iceberg/folder.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr std::string_view union_path = "/union/", newest_version_name = "newest";
// Beside the user and the password, which travel as HTTP's basic authentication.
inline constexpr const char* mechanism_header = "x-sasl-mechanism";

// One version of a table. Any thread may read its files.
struct RemoteTable {
  std::shared_ptr<bucket::Bucket> catalog;
  lake::Folder folder;
  lake::Metadata metadata;
  lake::Contents contents;
};

// Tries the catalog that $EDGELOG_CATALOG names, and then `urls`. Those come from the log, so the password goes only to
// one that could as well pose as a broker.
Result<RemoteTable> open_remote_table(const Cluster& cluster, const std::string& lake,
                                      const std::vector<std::string>& urls, const std::string& topic);

}  // namespace edgelog::ops
