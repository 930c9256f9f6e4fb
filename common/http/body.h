#pragma once
// Reads the body of a request. cpp-httplib's reader takes a cut-off gzip stream or a miscounted chunk for the end of
// the body, so that a part would be acknowledged as the whole. It also refuses trailers and joined gzip members.
#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>

#include "common/http/connection.h"
#include "common/http/message.h"

namespace edgelog::http {

struct BodyFormat {
  std::size_t length = 0;  // unless it is chunked
  bool chunked = false;
  bool compressed = false;  // gzip or zlib
  bool may_be_raw = false;  // or deflate without zlib's wrapper, as .NET and PHP write it (RFC 9110, 8.4.1.2)
};

// Fills `format` from the headers. Returns the refusal, if the body cannot be read.
std::optional<Answer> find_body_format(const Request& request, BodyFormat& format);

// Receives the next piece; false stops the reading.
using BodySink = std::function<bool(std::string_view)>;

// True if the body is complete and well-formed, and `sink` took all of it.
bool read_body(Connection& connection, BodyFormat format, const BodySink& sink);

}  // namespace edgelog::http
