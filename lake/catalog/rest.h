#pragma once
// The reading half of Iceberg's REST catalog (open-api/rest-catalog-open-api.yaml of Apache Iceberg). Any thread.
//
//   GET /v1/config
//   GET /v1/namespaces
//   GET /v1/namespaces/NAMESPACE
//   GET /v1/namespaces/NAMESPACE/tables
//   GET /v1/namespaces/NAMESPACE/tables/TABLE
//
// Each needs a bearer token. To a token, a table that it may not read does not exist. It keeps no state and reads only
// the bucket, so it answers while the log is down, and on every worker.
#include "common/bucket/bucket.h"
#include "common/http/message.h"
#include "lake/catalog/reads.h"
#include "lake/catalog/settings.h"
#include "lake/catalog/tokens.h"

namespace edgelog::catalog {

// `request.rest` is the path behind /v1/.
http::Answer serve_rest(const http::Request& request, const Tokens& tokens, bucket::Bucket& store,
                        const bucket::Limits& limits, const Settings& settings, Reads& reads);
http::Answer rest_error(int status, std::string_view type, std::string_view message);

}  // namespace edgelog::catalog
