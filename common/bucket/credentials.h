#pragma once
// The keys of an S3 bucket, in a file as Amazon's tools write it:
//
//   [default]
//   aws_access_key_id = ...
//   aws_secret_access_key = ...
//   aws_session_token = ...
//
// The heading and the token are optional. Lines of the form AWS_ACCESS_KEY_ID=... are read too.
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/base/time.h"

namespace edgelog::bucket {

struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token = {};
};

// Of several profiles it takes "default". An error never quotes the text.
Result<Credentials> parse_credentials(std::string_view text);
Result<Credentials> read_credentials(const std::string& path);

struct ExpiringCredentials {
  Credentials keys;
  std::optional<WallMillis> expires = {};
};

// Reads the JSON that a credential_process of Amazon's tools prints. An error never quotes the text.
Result<ExpiringCredentials> parse_process_output(std::string_view output);

}  // namespace edgelog::bucket
