#include "common/net/listener.h"

#include <sys/resource.h>

#include <boost/asio/ip/tcp.hpp>
#include <utility>

#include "common/base/log.h"
#include "common/net/open_port.h"
#include "common/net/tcp_stream.h"

namespace edgelog::io {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr Duration accept_pause = milliseconds(100);  // after "too many open files"

}  // namespace

struct Listener::State : std::enable_shared_from_this<Listener::State> {
  State(Loop& on, Accepted handler)
      : loop(on), accepted(std::move(handler)), acceptor(on.context()), again(on, [this] { accept(); }) {}

  void accept() {
    acceptor.async_accept([weak = weak_from_this()](const error_code& error, tcp::socket socket) {
      const auto self = weak.lock();
      if (!self || !self->acceptor.is_open() || error == asio::error::operation_aborted) return;
      if (error) {
        std::uint64_t suppressed = 0;
        if (self->complaints.pass(boottime_now(), suppressed)) LOG(warning, "accept: {}", error.message());
        return self->again.wake_at(boottime_now() + accept_pause);
      }
      error_code ignored;  // the other side of a dead connection says nothing: the kernel asks
      socket.set_option(asio::socket_base::keep_alive(true), ignored);
      const auto peer = socket.remote_endpoint(ignored);
      self->accepted(std::make_unique<TcpStream>(std::move(socket)), ignored ? std::string() : host_text(peer));
      if (self->acceptor.is_open()) self->accept();
    });
  }

  Loop& loop;
  const Accepted accepted;
  tcp::acceptor acceptor;
  Alarm again;
  log::RateLimit complaints{1, seconds(10)};
};

Listener::Listener(Loop& loop, Accepted accepted) : state_(std::make_shared<State>(loop, std::move(accepted))) {}

Listener::~Listener() { stop(); }

Status Listener::start(const std::string& host, std::uint16_t port) {
  TRY(open_port(state_->acceptor, host, port));
  state_->accept();
  return Ok{};
}

std::uint16_t Listener::port() const {
  error_code ignored;
  return state_->acceptor.local_endpoint(ignored).port();
}

void Listener::stop() {
  error_code ignored;
  state_->acceptor.close(ignored);
  state_->again.wake_at(never);
}

std::uint64_t raise_open_files_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  const rlimit raised{limit.rlim_max, limit.rlim_max};
  return setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

}  // namespace edgelog::io
