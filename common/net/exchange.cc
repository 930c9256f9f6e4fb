#include "common/net/exchange.h"

#include <exception>
#include <optional>

#include "common/io/loop.h"
#include "common/net/byte_link.h"
#include "common/net/dialer.h"
#include "common/net/resolver.h"

namespace edgelog::io {

// Asio throws if a loop gets no descriptors, or its resolver no thread.
Result<std::string> exchange(const Address& server, const Exchange& what) try {
  constexpr std::size_t answer_bytes_max = 16 << 20;
  Loop loop;
  bool connected = false;
  std::optional<Result<std::string>> outcome;
  const auto fail = [&](const std::string& reason) {
    if (!outcome) outcome = Error{connected ? Code::closed : Code::io, reason};
  };
  const auto receive = [&](Bytes answer) {
    if (what.is_complete(as_text(answer))) outcome = std::string(as_text(answer));
    if (answer.size() >= answer_bytes_max) fail("the answer is larger than 16 MiB");
    return std::size_t{0};
  };
  ByteLink link(loop, {.received = receive, .closed = fail}, {.unused_bytes_max = answer_bytes_max});
  Dialer dialer(loop, {.tls = what.tls,
                       .address_timeout = what.connect_timeout,
                       .proxy = what.proxy,
                       .segment_bytes = what.segment_bytes});
  Alarm timeout(loop, [&] { fail("timed out"); });
  timeout.wake_at(boottime_now() + what.timeout);
  const auto attempt = dialer.dial(server, [&](Result<std::unique_ptr<Stream>> stream) {
    if (!stream) return fail(stream.error().what);
    connected = true;
    link.adopt(std::move(*stream));
    link.send(as_bytes(what.request));
  });
  while (!outcome) loop.run_one();
  return std::move(*outcome);
} catch (const std::exception& error) {
  return Error{Code::io, error.what()};
}

std::vector<std::string> addresses_of(const std::string& host) try {
  Loop loop;
  Resolver resolver(loop);
  std::optional<std::vector<std::string>> found;
  resolver.resolve(host, [&](std::vector<std::string> addresses) { found = std::move(addresses); });
  while (!found) loop.run_one();
  return std::move(*found);
} catch (const std::exception&) {
  return {};
}

}  // namespace edgelog::io
