#pragma once
// The two kinds of bucket, for open.cc.
#include "common/bucket/open.h"

namespace edgelog::bucket {

struct S3Address {
  std::string url;     // "s3://acme/log"
  std::string origin;  // "https://host:port"
  std::string root;    // "/acme", or empty where the host names the bucket.
  std::string prefix;  // "log/", or empty.
};

std::shared_ptr<Bucket> make_s3(const Settings& settings, S3Address address);
std::shared_ptr<Bucket> make_folder(std::string path);
Answer<Ok> prepare_folder(const std::string& path);

inline Answer<Ok> check_key(std::string_view key) {
  if (is_valid_key(key)) return Ok{};
  return Failure{Kind::refused, "an object's key has an empty or overlong part, a leading dot or a control character"};
}

}  // namespace edgelog::bucket
