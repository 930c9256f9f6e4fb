#pragma once
// Serves the files of tables as the two calls of S3 that readers need: HEAD, and GET with a range. So an analyst needs
// neither the folder nor keys to the bucket. Any thread.
#include <string>

#include "common/bucket/bucket.h"
#include "common/http/message.h"
#include "lake/catalog/reads.h"
#include "lake/catalog/tokens.h"

namespace edgelog::catalog {

// The s3:// address under which readers see a table that is stored at `location`. A folder's is made up, with the
// same length: Iceberg's Avro files hold absolute paths and each other's sizes, which then all stay valid.
std::string served_location(const std::string& location, const TableName& table);
std::string replace_all(std::string text, std::string_view from, std::string_view to);

// `store` must outlive the sending of the answer.
http::Answer serve_file(const http::Request& request, const Tokens& tokens, bucket::Bucket& store,
                        const bucket::Limits& limits, WallMillis now, Reads& reads);
http::Answer s3_error(int status, std::string_view code, std::string_view message);

}  // namespace edgelog::catalog
