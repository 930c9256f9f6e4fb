// What a client sends on one HTTP connection, read with the server's own readers of heads and bodies. A request that
// counts as whole must be the same whatever follows it, and no longer count once its last byte is missing.
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <optional>

#include "common/base/assert.h"
#include "common/http/body.h"
#include "common/http/head.h"

namespace {

using namespace edgelog;
using namespace edgelog::http;

constexpr std::size_t sent_bytes_max = 64 << 10, inflated_bytes_max = 1 << 20;

struct WholeRequest {
  std::string line, body;
  Request::Fields headers;
  std::size_t bytes = 0;  // on the connection
  bool operator==(const WholeRequest&) const = default;
};

std::optional<WholeRequest> read_first_request(std::string_view sent) {
  std::array<int, 2> ends{};
  ASSERT(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
  ASSERT(sent.empty() || ::write(ends[0], sent.data(), sent.size()) == static_cast<ssize_t>(sent.size()));
  ::close(ends[0]);
  Connection connection(ends[1], {});
  connection.allow_bytes(sent.size());
  Request request;
  const auto line = read_head(connection, request.headers);
  BodyFormat format;
  if (!line || find_body_format(request, format)) return std::nullopt;
  WholeRequest whole{*line, {}, request.headers, sent.size()};
  const auto keep = [&](std::string_view piece) { return whole.body.append(piece).size() <= inflated_bytes_max; };
  if (!read_body(connection, format, keep)) return std::nullopt;
  ASSERT(format.chunked || format.compressed || whole.body.size() == format.length);
  for (std::string_view rest; !(rest = connection.read(sent.size())).empty();) whole.bytes -= rest.size();
  return whole;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view rest(reinterpret_cast<const char*>(data), std::min(size, sent_bytes_max));
  for (int count = 0; count < 8; ++count) {
    holds_whole_request(rest);
    const auto request = read_first_request(rest);
    if (!request) break;
    ASSERT(read_first_request(rest.substr(0, request->bytes)) == request);
    ASSERT(!read_first_request(rest.substr(0, request->bytes - 1)));
    const std::string target = request->line.substr(request->line.find(' ') + 1);
    parameters_of_query(path_of_target(target));
    rest.remove_prefix(request->bytes);
  }
  return 0;
}
