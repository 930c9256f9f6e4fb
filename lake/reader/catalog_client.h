#pragma once
// Opens a topic's table through a lake's catalog, with the login of the log:
//
//   GET /union/LAKE/topics/TOPIC/newest                         the number of the newest version
//   GET /union/LAKE/topics/TOPIC/view/ID                        its TableView; ID is the topic's, in hexadecimal
//   GET /union/LAKE/topics/TOPIC/data/FILE?offset=N&length=N    a file of that view, or a part of it
//
// An administrator can also read the lake's objects as they are stored:
//
//   GET /copy/LAKE/KEY                        an object
//   GET /copy/LAKE/?prefix=PREFIX&after=KEY   the key after which the next page begins, and lines "SIZE KEY"
#include <memory>

#include "lake/reader/table_view.h"
#include "ops/kafka/cluster.h"

namespace edgelog::ops {

inline constexpr std::string_view union_path = "/union/", copy_path = "/copy/";
inline constexpr std::string_view newest_version_name = "newest", view_prefix = "view/";
// Beside the user and the password, which travel as HTTP's basic authentication.
inline constexpr const char* mechanism_header = "x-sasl-mechanism";

// One version of a table. Any thread may read its files.
struct RemoteTable : TableView {
  std::shared_ptr<bucket::Bucket> catalog;
  lake::Folder folder;
};

// Tries the catalog that $EDGELOG_CATALOG names, and then `urls`. Those come from the log, so the password goes only to
// one that could as well pose as a broker.
Result<RemoteTable> open_remote_table(const Cluster& cluster, const std::string& lake,
                                      const std::vector<std::string>& urls, const Topic& topic);
// Likewise, but the whole lake as a bucket that cannot be changed.
Result<std::shared_ptr<bucket::Bucket>> open_remote_lake(const Cluster& cluster, const std::string& lake,
                                                         const std::vector<std::string>& urls);

}  // namespace edgelog::ops
