#include "common/http/client.h"

#include <httplib.h>

namespace edgelog::http {

Result<std::string> fetch(const std::string& host, std::uint16_t port, const std::string& path, Duration timeout) {
  constexpr std::size_t body_bytes_max = 4 << 20;
  httplib::Client client(host, port);
  client.set_connection_timeout(std::chrono::milliseconds(to_millis(timeout)));
  client.set_read_timeout(std::chrono::milliseconds(to_millis(timeout)));
  std::string body;
  const httplib::ContentReceiver receive = [&body](const char* data, std::size_t size) {
    return body.append(data, size).size() <= body_bytes_max;
  };
  const httplib::Result result = client.Get(path, receive);
  if (!result)
    return Error{Code::io, result.error() == httplib::Error::Connection ? "cannot connect" : "no complete answer"};
  if (result->status != 200) return Error{Code::io, "HTTP status " + std::to_string(result->status)};
  return body;
}

}  // namespace edgelog::http
