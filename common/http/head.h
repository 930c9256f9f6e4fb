#pragma once
// Reads the head of a request. cpp-httplib's reader skips header lines that it cannot parse, so that a body would be
// overlooked and the request acknowledged. It also percent-decodes values, which makes different keys equal, and
// refuses or cuts the targets that devices paste together.
#include <string>

#include "common/base/result.h"
#include "common/http/connection.h"
#include "common/http/message.h"

namespace edgelog::http {

// Fills `headers`, and returns the request line with a well-formed target and without its end. Lines may end in LF
// alone (RFC 9112, 2.2). Code::invalid: the head is incomplete, or leaves open where the body ends.
Result<std::string> read_head(Connection& connection, Request::Fields& headers);

// Whether read_head() and read_body() would find their request in `input` without waiting. It is also true where
// gathering more would not help: the body is too large for that, the client waits itself, or it does not speak HTTP.
bool holds_whole_request(std::string_view input);

// A target may be a whole URL (RFC 9112, 3.2.2).
std::string path_of_target(const std::string& target);
// Percent-decoded. cpp-httplib 0.11 cuts a value at its second =.
Request::Fields parameters_of_query(std::string_view query);

}  // namespace edgelog::http
