#pragma once
// AWS Signature Version 4 for S3, in the Authorization header. These functions are pure.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "common/bucket/credentials.h"
#include "common/bucket/failure.h"

namespace edgelog::bucket {

using Pairs = std::vector<std::pair<std::string, std::string>>;

// A request as it is on the wire.
struct Request {
  std::string method;
  std::string target;  // Path and query, percent-encoded: "/acme/a%3Db?list-type=2".
  Pairs headers;       // Names in any case. "host" is among them.
};

// Adds x-amz-date, x-amz-content-sha256, the session token and authorization. Every header is signed. `payload_hash`
// is the body's SHA-256 in hexadecimal, or "UNSIGNED-PAYLOAD".
void sign(Request& request, std::string_view payload_hash, const Credentials& credentials, std::string_view region,
          WallMillis now);

// The access key that a request claims, for finding its secret; empty if it has no such signature.
std::string claimed_access_key(const Request& request);

// Kind::wrong_keys unless `credentials` signed this method, target, host and date, for any region. Kind::clock_skew
// if they did so more than 15 minutes from `now`. The body is not compared with its hash.
Answer<Ok> verify(const Request& request, const Credentials& credentials, WallMillis now);

std::string sha256_hex(std::string_view bytes);
std::string md5_base64(std::string_view bytes);
// Encodes every byte except letters, digits, "-._~" and, in a path, "/".
std::string percent_encode(std::string_view text, bool is_path);
std::string percent_decode(std::string_view text);

}  // namespace edgelog::bucket
