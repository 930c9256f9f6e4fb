#pragma once
// Serves a lake's stored objects to `edgelog lake fetch` on another server; lake/reader/catalog_client.h has the
// requests. Only administrators get them, since they include the requests to erase and the rows of deleted topics. Any
// thread.
#include "common/bucket/bucket.h"
#include "lake/catalog/log_rights.h"
#include "lake/catalog/reads.h"

namespace edgelog::catalog {

class LakeCopies {
 public:
  LakeCopies(std::string lake, bucket::Bucket& store, bucket::Limits limits, ops::ClusterOptions own_login,
             Reads& reads)
      : lake_(std::move(lake)), store_(store), limits_(limits), rights_(std::move(own_login)), reads_(reads) {}

  // `request.rest` is the path behind /copy/.
  http::Answer serve(const http::Request& request);

 private:
  Result<std::string> read(const http::Request& request);
  Result<std::string> list(const http::Request& request);

  const std::string lake_;
  bucket::Bucket& store_;
  const bucket::Limits limits_;
  LogRights rights_;
  Reads& reads_;
};

}  // namespace edgelog::catalog
