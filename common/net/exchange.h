#pragma once
// One request and its answer on a connection of their own, for threads without a loop. Calls block.
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"
#include "common/net/proxy.h"
#include "common/net/tls_context.h"
#include "common/port/links.h"

namespace edgelog::io {

struct Exchange {
  std::string_view request;
  std::function<bool(std::string_view answer)> is_complete;  // sees all that has arrived, up to 16 MiB
  Duration timeout;
  std::shared_ptr<TlsContext> tls = {};  // null: plain TCP
  Proxy proxy = {};
  Duration connect_timeout = seconds(5);  // for each address
  std::size_t segment_bytes = 0;          // as in DialOptions
};

// Code::io: there was no connection. Code::closed: there was one, but no complete answer.
Result<std::string> exchange(const Address& server, const Exchange& what);

// The numeric addresses of a host; none if the lookup fails.
std::vector<std::string> addresses_of(const std::string& host);

}  // namespace edgelog::io
