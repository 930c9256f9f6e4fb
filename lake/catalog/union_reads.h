#pragma once
// Serves a topic's table to those who may read the topic in the log; lake/reader/catalog_client.h has the requests. It
// neither serves nor describes the rows of an earlier topic of the same name. Any thread.
#include "common/http/admin.h"
#include "lake/catalog/log_rights.h"
#include "lake/catalog/reads.h"
#include "lake/iceberg/metadata.h"
#include "lake/settings/settings.h"

namespace edgelog::catalog {

// An error becomes the HTTP status that fits its code.
http::Answer answer_with(Result<std::string> bytes);

class UnionReads {
 public:
  UnionReads(const lake::Settings& lake, bucket::Bucket& store, bucket::Limits limits, ops::ClusterOptions own_login,
             Reads& reads);

  // `request.rest` is the path behind /union/.
  http::Answer serve(const http::Request& request);

 private:
  Result<std::string> read(const http::Request& request);
  Result<lake::Metadata> read_newest(const std::string& topic);
  Result<std::string> read_view(const http::Request& request, const std::string& topic, std::string_view topic_id);
  Status check_era(const http::Request& request, const std::string& topic, const std::string& file);
  Result<std::string> read_file(const http::Request& request, const std::string& key);

  const lake::Settings& lake_;
  bucket::Bucket& store_;
  const bucket::Limits limits_;
  LogRights rights_;
  Reads& reads_;
  std::map<std::string, http::Shared<lake::Eras>> eras_;  // By topic, as of the version that was served last.
};

}  // namespace edgelog::catalog
