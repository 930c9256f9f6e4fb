#pragma once
// The keys of an S3 bucket, in a file as Amazon's tools write it:
//
//   [default]
//   aws_access_key_id = ...
//   aws_secret_access_key = ...
//   aws_session_token = ...
//
// The heading and the token are optional. Lines of the form AWS_ACCESS_KEY_ID=... are read too.
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::bucket {

struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token = {};
};

// Of several profiles it takes "default". An error never quotes the text.
Result<Credentials> parse_credentials(std::string_view text);
Result<Credentials> read_credentials(const std::string& path);

}  // namespace edgelog::bucket
