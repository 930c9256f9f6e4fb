#include "common/net/dialer.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "common/net/tcp_stream.h"

namespace edgelog::io {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

struct Dialer::Attempt : std::enable_shared_from_this<Attempt> {
  static constexpr std::size_t failed_names_max = 1024;

  Attempt(Dialer& owner, Address to, Done handler) : dialer(owner), name(std::move(to)), done(std::move(handler)) {}

  template <class Call>
  auto unless_cancelled(Call call) {
    return [weak = weak_from_this(), call = std::move(call)](const auto&... arguments) {
      if (const auto alive = weak.lock()) call(arguments...);
    };
  }

  // Numeric addresses bypass the resolver's single thread, which a slow DNS server can block.
  void resolve() {
    for (const Address& one : dialer.options_.resolve ? dialer.options_.resolve(name) : std::vector{name}) {
      error_code is_name;
      const auto number = asio::ip::make_address(one.host, is_name);
      if (!is_name) addresses.emplace_back(number, one.port);
    }
    if (dialer.options_.resolve || !addresses.empty()) return dialer.loop_.post(unless_cancelled([this] { begin(); }));
    resolver.async_resolve(name.host, std::to_string(name.port), tcp::resolver::numeric_service,
                           unless_cancelled([this](const error_code& error, const tcp::resolver::results_type& found) {
                             if (error) return done(Error{Code::io, "resolve: " + error.message()});
                             addresses.assign(found.begin(), found.end());
                             begin();
                           }));
  }

  // A caller may give up before all addresses were tried, so its next attempt continues where this one ended.
  void begin() {
    if (dialer.failures_.size() >= failed_names_max) dialer.failures_.clear();
    first = dialer.failures_[name];
    try_next("no address");
  }

  void try_next(const std::string& last_error) {
    if (tried == addresses.size()) return done(Error{Code::io, "connect: " + last_error});
    const tcp::endpoint address = addresses[(first + tried++) % addresses.size()];
    dialer.failures_[name] = first + tried;
    socket = tcp::socket(dialer.loop_.context());
    if (addresses.size() > 1 || !dialer.options_.caller_times_out) start_timer();
    socket.async_connect(address, unless_cancelled([this](const error_code& error) {
                           const bool late = error == asio::error::operation_aborted || (!error && !socket.is_open());
                           if (late || error) return try_next(late ? "timed out" : error.message());
                           timer.cancel();
                           dialer.failures_.erase(name);
                           done(open_stream(std::move(socket), dialer.options_.tls, TlsSide::client, name.host));
                         }));
  }

  // The system would wait minutes for a silent address.
  void start_timer() {
    timer.expires_after(std::chrono::nanoseconds(dialer.options_.address_timeout.value()));
    timer.async_wait(unless_cancelled([this, number = tried](const error_code& error) {
      error_code ignored;
      if (!error && tried == number) socket.close(ignored);
    }));
  }

  Dialer& dialer;
  const Address name;
  const Done done;
  tcp::resolver resolver{dialer.loop_.context()};
  tcp::socket socket{dialer.loop_.context()};
  asio::steady_timer timer{dialer.loop_.context()};
  std::vector<tcp::endpoint> addresses;
  std::size_t first = 0, tried = 0;
};

std::shared_ptr<Dialer::Attempt> Dialer::dial(const Address& name, Done done) {
  auto attempt = std::make_shared<Attempt>(*this, name, std::move(done));
  attempt->resolve();
  return attempt;
}

}  // namespace edgelog::io
