#include "common/net/connect_probe.h"

#include <fmt/format.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>
#include <vector>

#include "common/net/tls_check.h"

namespace edgelog::io {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {
constexpr auto patience = std::chrono::seconds(5);        // in all
constexpr auto alert_patience = std::chrono::seconds(1);  // for an alert behind the handshake

std::string text_of(const error_code& error) {
  if (error == asio::error::connection_refused) return "connection refused: nothing listens there; check host and port";
  if (error == asio::error::network_unreachable || error == asio::error::host_unreachable)
    return fmt::format("{}: check this machine's network", error.message());
  return error.message();
}

}  // namespace

struct ConnectProbe::Search : std::enable_shared_from_this<ConnectProbe::Search> {
  Search(asio::io_context& context, const MqttOptions& to, std::function<void(const std::string&)> handler)
      : options(to), done(std::move(handler)), resolver(context), socket(context), timer(context) {}

  void start() {
    if (auto trouble = check_tls_files(options.tls); !trouble.empty())
      return asio::post(socket.get_executor(), [self = shared_from_this(), trouble] { self->finish(trouble); });
    timer.expires_after(patience);
    timer.async_wait([self = shared_from_this()](const error_code& error) {
      if (!error) self->finish("no answer in time: check host and port, and whether a firewall is between");
    });
    resolver.async_resolve(
        options.host, std::to_string(options.port), tcp::resolver::numeric_service,
        [self = shared_from_this()](const error_code& error, const tcp::resolver::results_type& found) {
          if (error) return self->finish("cannot resolve the host name: " + error.message());
          self->addresses.assign(found.begin(), found.end());
          self->connect(0);
        });
  }

  void connect(std::size_t at) {
    if (!done) return;
    error_code ignored;
    socket.close(ignored);
    socket.async_connect(addresses[at], [self = shared_from_this(), at](const error_code& error) {
      if (error && at + 1 < self->addresses.size()) return self->connect(at + 1);
      if (error) return self->finish(text_of(error));
      self->shake_hands();
    });
  }

  void shake_hands() {
    if (!done) return;
    error_code ignored;
    socket.native_non_blocking(true, ignored);
    check = std::make_unique<TlsCheck>(socket.native_handle(), options.host, options.tls);
    go_on();
  }

  void go_on() {
    if (!done) return;
    const TlsCheck::Next next = check->step();
    if (next == TlsCheck::Next::done) return judge();
    if (check->server_speaks_tls()) {  // shaken: a server that is content says nothing more
      timer.expires_after(alert_patience);
      timer.async_wait([self = shared_from_this()](const error_code& error) {
        if (!error) self->judge();
      });
    }
    socket.async_wait(next == TlsCheck::Next::read ? tcp::socket::wait_read : tcp::socket::wait_write,
                      [self = shared_from_this()](const error_code& error) {
                        if (!error) self->go_on();
                      });
  }

  void judge() {
    if (!options.tls.on && check->server_speaks_tls())
      return finish("the server expects TLS on this port: set a CA file, or use its port without TLS");
    finish(options.tls.on ? check->trouble() : "");
  }

  void finish(const std::string& why) {
    const auto handler = std::exchange(done, nullptr);
    cancel();
    if (handler) handler(why);
  }

  void cancel() {
    done = nullptr;
    error_code ignored;
    resolver.cancel();
    timer.cancel();
    socket.close(ignored);
  }

  const MqttOptions options;
  std::function<void(const std::string&)> done;  // null once it was called, or when nobody listens
  tcp::resolver resolver;
  tcp::socket socket;
  asio::steady_timer timer;
  std::vector<tcp::endpoint> addresses;
  std::unique_ptr<TlsCheck> check;
};

ConnectProbe::ConnectProbe(Loop& loop) : loop_(loop) {}
ConnectProbe::~ConnectProbe() { cancel(); }

void ConnectProbe::start(const MqttOptions& to, std::function<void(const std::string&)> done) {
  cancel();
  search_ = std::make_shared<Search>(loop_.context(), to, std::move(done));
  search_->start();
}

void ConnectProbe::cancel() {
  if (search_) search_->cancel();
  search_.reset();
}

}  // namespace edgelog::io
