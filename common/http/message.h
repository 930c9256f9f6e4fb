#pragma once
// An HTTP request and its answer, as handlers see them.
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace edgelog::http {

using Headers = std::vector<std::pair<std::string, std::string>>;

struct Request {
  using Fields = std::map<std::string, std::string, std::less<>>;  // of a repeated name, the first value

  std::string method;
  std::string path;  // percent-decoded, without the query
  std::string rest;  // the part of the path that the route's final * matched
  std::string peer;  // the client's IP address
  Fields query;      // percent-decoded
  Fields headers;    // names in lower case
  std::string body;  // after Content-Encoding was undone; forms are not taken apart

  std::string raw_query = {};  // as it was sent, without the ?
  std::string raw_path = {};

  // Empty if absent.
  std::string_view parameter(std::string_view name) const;
  std::string_view header(std::string_view lower_case_name) const;
};

struct Answer {
  int status = 200;
  std::string content_type = "application/json";
  std::string body;
  Headers headers = {};
  // A large body comes from `stream` instead, a piece at a time, and the client's timeout counts for each piece. It
  // returns bytes from an offset on; returning none ends the connection. HEAD does not call it.
  std::uint64_t stream_bytes = 0;
  std::function<std::string(std::uint64_t offset)> stream = {};
};

// {"error": message}
Answer error(int status, std::string_view message);
// 503, with Retry-After.
Answer unavailable(std::string_view message);

// Safe as the text of an element and inside a quoted attribute.
std::string escape_html(std::string_view text);

}  // namespace edgelog::http
