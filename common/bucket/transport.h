#pragma once
// HTTP exchanges through libcurl, over connections that are kept open. Thread-safe.
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/bucket/bucket.h"
#include "common/bucket/signature.h"

namespace edgelog::bucket {

struct Reply {
  enum class Problem : unsigned char { none, network, certificate, too_large, cancelled };

  Problem problem = Problem::none;  // Unless it is none, only `reason` and `sends` count.
  std::string reason = {};
  // How often the request went out. libcurl repeats it if a kept connection closes without an answer.
  int sends = 0;
  int status = 0;
  std::map<std::string, std::string, std::less<>> headers = {};  // Names in lower case.
  std::string body = {};

  std::string header(std::string_view name) const;
  WallMillis time_in(std::string_view name) const;  // Zero if that header is no date.
};

class Transport {
 public:
  static constexpr std::size_t body_bytes_max = std::size_t{1} << 30;

  // `origin` is "https://host:port". No redirect is followed.
  Transport(std::string origin, std::string ca_file);
  ~Transport();

  Reply exchange(const Request& request, std::string_view body, const Limits& limits);

 private:
  struct Connection;
  std::unique_ptr<Connection> take();
  void configure(Connection& connection, const Request& request, std::string_view body, const Limits& limits) const;

  const std::string origin_, ca_file_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<Connection>> idle_;
};

}  // namespace edgelog::bucket
