#include "common/net/dialer.h"

#include <netinet/tcp.h>

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "common/net/dial_failure.h"
#include "common/net/rehearsal.h"
#include "common/net/tcp_stream.h"

namespace edgelog::io {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

bool is_of_this_machine(asio::io_context& context, const tcp::endpoint& address) {
  tcp::socket probe(context);
  error_code error;
  probe.open(address.protocol(), error);
  if (!error) probe.bind({address.address(), 0}, error);
  return !error;
}

}  // namespace

struct Dialer::Attempt : std::enable_shared_from_this<Attempt> {
  static constexpr std::size_t failed_names_max = 1024;

  static constexpr std::size_t proxy_answer_bytes_max = 16 << 10;
  static constexpr Duration proxy_timeout = seconds(10);

  Attempt(Dialer& owner, Address to, Done handler)
      : dialer(owner),
        target(std::move(to)),
        by_proxy(proxy.serves(target.host)),
        name(by_proxy ? proxy.address : target),
        done(std::move(handler)) {}

  template <class Call>
  auto unless_cancelled(Call call) {
    return [weak = weak_from_this(), call = std::move(call)](const auto&... arguments) {
      if (const auto alive = weak.lock()) call(arguments...);
    };
  }

  // Numeric addresses bypass the resolver's single thread, which a slow DNS server can block.
  void resolve() {
    if (restored == RestoredHost::other)
      return dialer.loop_.post(unless_cancelled([this] { fail("connect", refusal_in_rehearsal(name.host)); }));
    for (const Address& one : dialer.options_.resolve ? dialer.options_.resolve(name) : std::vector{name}) {
      error_code is_name;
      const auto number = asio::ip::make_address(one.host, is_name);
      if (!is_name) addresses.emplace_back(number, one.port);
    }
    if (dialer.options_.resolve || !addresses.empty()) return dialer.loop_.post(unless_cancelled([this] { begin(); }));
    resolver.async_resolve(name.host, std::to_string(name.port), tcp::resolver::numeric_service,
                           unless_cancelled([this](const error_code& error, const tcp::resolver::results_type& found) {
                             if (error && restored == RestoredHost::none) return fail("resolve", error.message());
                             addresses.assign(found.begin(), found.end());
                             begin();
                           }));
  }

  // A caller may give up before all addresses were tried, so its next attempt continues where this one ended.
  void begin() {
    if (restored == RestoredHost::own) stay_on_this_machine();
    if (dialer.failures_.size() >= failed_names_max) dialer.failures_.clear();
    first = dialer.failures_[name];
    try_next("no address");
  }

  // The certificate is still checked for the original's name, which the restored one has.
  void stay_on_this_machine() {
    std::erase_if(addresses,
                  [this](const tcp::endpoint& one) { return !is_of_this_machine(dialer.loop_.context(), one); });
    if (addresses.empty()) addresses.emplace_back(asio::ip::address_v4::loopback(), name.port);
  }

  void try_next(const std::string& last_error) {
    if (tried == addresses.size()) return fail("connect", last_error);
    const tcp::endpoint address = addresses[(first + tried++) % addresses.size()];
    dialer.failures_[name] = first + tried;
    socket = tcp::socket(dialer.loop_.context());
    if (dialer.options_.segment_bytes > 0) limit_segments(address.protocol());
    if (addresses.size() > 1 || !dialer.options_.caller_times_out) start_timer(dialer.options_.address_timeout);
    socket.async_connect(address, unless_cancelled([this](const error_code& error) {
                           const bool late = error == asio::error::operation_aborted || (!error && !socket.is_open());
                           if (late || error) return try_next(late ? "timed out" : error.message());
                           timer.cancel();
                           dialer.failures_.erase(name);
                           by_proxy ? ask_for_tunnel() : finish();
                         }));
  }

  // The SYN tells the peer the size too. If the socket cannot be opened, connecting says so.
  void limit_segments(const tcp& protocol) {
    const auto bytes = static_cast<int>(dialer.options_.segment_bytes);
    error_code error;
    socket.open(protocol, error);
    if (!error) ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_MAXSEG, &bytes, sizeof bytes);
  }

  // The request is far smaller than a new socket's buffer. If the write fails, the read says so.
  void ask_for_tunnel() {
    start_timer(std::max(proxy_timeout, dialer.options_.address_timeout));
    error_code ignored;
    socket.non_blocking(true, ignored);
    const std::string request = proxy.tunnel_request(target);
    socket.write_some(asio::buffer(request), ignored);
    read_proxy_answer();
  }

  // Byte by byte, since what follows the head belongs to the tunnel.
  void read_proxy_answer() {
    error_code error;
    char byte = 0;
    const auto complete = [this] { return answer.ends_with("\r\n\r\n") || answer.ends_with("\n\n"); };
    while (!complete() && answer.size() < proxy_answer_bytes_max &&
           socket.read_some(asio::buffer(&byte, 1), error) == 1)
      answer += byte;
    if (error == asio::error::would_block)
      return socket.async_wait(tcp::socket::wait_read,
                               unless_cancelled([this](const error_code&) { read_proxy_answer(); }));
    timer.cancel();
    if (answer.empty())
      return done(
          Error{Code::io, proxy.name() + " gives no answer: check its port, and whether it reaches the server"});
    const std::string problem = proxy.tunnel_problem(complete() ? answer : "", target);
    problem.empty() ? finish() : done(Error{Code::io, problem});
  }

  void finish() { done(open_stream(std::move(socket), dialer.options_.tls, TlsSide::client, target.host)); }

  void fail(const std::string& step, const std::string& cause) {
    const std::string plain = step + ": " + cause;
    done(Error{Code::io, by_proxy ? proxy.name() + ": cannot " + plain + "; check its address" : plain});
  }

  // The system would wait minutes for a silent address.
  void start_timer(Duration timeout) {
    timer.expires_after(std::chrono::nanoseconds(timeout.value()));
    timer.async_wait(unless_cancelled([this, number = tried](const error_code& error) {
      error_code ignored;
      if (!error && tried == number) socket.close(ignored);
    }));
  }

  Dialer& dialer;
  const Proxy& proxy = dialer.options_.proxy;
  const Address target;
  const bool by_proxy;
  const Address name;  // what is dialled: the target, or the proxy
  const Done done;
  const RestoredHost restored = restored_host(name.host);
  tcp::resolver resolver{dialer.loop_.context()};
  tcp::socket socket{dialer.loop_.context()};
  asio::steady_timer timer{dialer.loop_.context()};
  std::vector<tcp::endpoint> addresses;
  std::string answer;  // of the proxy
  std::size_t first = 0, tried = 0;
};

std::shared_ptr<Dialer::Attempt> Dialer::dial(const Address& name, Done done) {
  auto attempt = std::make_shared<Attempt>(*this, name, std::move(done));
  attempt->resolve();
  return attempt;
}

DialFailure dial_failure(std::string_view reason) {
  if (reason.starts_with("resolve: ")) return DialFailure::unresolved;
  if (!reason.starts_with("connect: ")) return DialFailure::other;
  if (reason.ends_with(error_code(asio::error::connection_refused).message())) return DialFailure::refused;
  return reason == "connect: timed out" ? DialFailure::timed_out : DialFailure::unreachable;
}

bool is_dial_timeout(const std::string& error) {
  return error.find("connect: timed out") != std::string::npos || error.find(" gives no answer") != std::string::npos;
}

}  // namespace edgelog::io
