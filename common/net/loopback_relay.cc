#include "common/net/loopback_relay.h"

#include <fmt/format.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <random>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "common/net/path_watch.h"
#include "common/net/tcp_stream.h"
#include "common/text/base64.h"

namespace edgelog::io {
namespace {

constexpr std::size_t relay_chunk_bytes = 32 << 10, relay_head_bytes_max = 1024;
constexpr std::size_t relay_callers_max = 64;  // then the oldest one goes
constexpr int relay_chunks_in_a_turn = 16;

// A connection to the relay's port, from the library or from any other program of this machine.
struct RelayCaller {
  int socket;
  std::string head = {};

  // Answers before it has read the request, since Paho sleeps for 250 ms unless the answer is there when it looks.
  void greet() const {
    constexpr std::string_view answer = "HTTP/1.1 200 OK\r\n\r\n";
    ::send(socket, answer.data(), answer.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  }

  // Reads what has come, byte by byte, since what follows the head is the server's. False: more is to come.
  bool has_finished() {
    while (!head.ends_with("\r\n\r\n") && head.size() < relay_head_bytes_max) {
      char byte = 0;
      const ssize_t count = ::recv(socket, &byte, 1, MSG_DONTWAIT);
      if (count != 1) return count == 0 || (errno != EAGAIN && errno != EINTR);
      head += byte;
    }
    return true;
  }

  bool shows(const std::string& credentials) const {
    return head.ends_with("\r\n\r\n") && head.find(credentials) != std::string::npos;
  }
};

// The first connection that shows the credentials; -1 once the listener is shut down. All callers are heard at once, so
// a slow one holds up neither the library nor the loop, which waits for this thread when it closes the relay.
int await_library(int listener, const std::string& credentials) {
  std::vector<RelayCaller> callers;
  int library = -1;
  while (library < 0) {
    std::vector<pollfd> wanted{{listener, POLLIN, 0}};
    for (const RelayCaller& caller : callers) wanted.push_back({caller.socket, POLLIN, 0});
    if (::poll(wanted.data(), wanted.size(), -1) < 0 && errno != EINTR) break;
    for (auto caller = callers.begin(); caller != callers.end() && library < 0;) {
      if (!caller->has_finished()) {
        ++caller;
        continue;
      }
      if (caller->shows(credentials))
        library = caller->socket;
      else
        ::close(caller->socket);
      caller = callers.erase(caller);
    }
    if (library >= 0 || wanted.front().revents == 0) continue;
    const int socket = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
    if (socket < 0 && (errno == EINTR || errno == ECONNABORTED)) continue;
    if (socket < 0) break;
    if (callers.size() == relay_callers_max) {
      ::close(callers.front().socket);
      callers.erase(callers.begin());
    }
    callers.push_back({socket});
    callers.back().greet();
  }
  for (const RelayCaller& caller : callers) ::close(caller.socket);
  return library;
}

}  // namespace

// The two ends of one connection.
struct LoopbackRelay::Pair : std::enable_shared_from_this<Pair> {
  struct End {
    std::unique_ptr<Stream> stream;
    Buffer unsent;  // for this end; nothing more is read from the other one meanwhile
    std::uint64_t written = 0;
  };

  Pair(Loop& owner, std::unique_ptr<Stream> dialled) : loop(owner) { server.stream = std::move(dialled); }
  ~Pair() { stop_listening(); }

  // Paho waits for the proxy's answer under a lock that the loop's thread may need, so another thread gives it.
  Result<Door> listen() {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    auto* const address = reinterpret_cast<sockaddr*>(&at);
    listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener < 0 || ::bind(listener, address, size) != 0 || ::listen(listener, SOMAXCONN) != 0 ||
        ::getsockname(listener, address, &size) != 0)
      return Error{Code::io, fmt::format("cannot listen on 127.0.0.1: {}", std::strerror(errno))};
    std::random_device chance;
    const std::string login = fmt::format("{:x}{:x}:{:x}{:x}", chance(), chance(), chance(), chance());
    try {
      doorman = std::thread([this, weak = weak_from_this(), credentials = text::base64(as_bytes(login))] {
        accepted = await_library(listener, credentials);
        loop.post([weak] {
          if (const auto self = weak.lock()) self->begin();
        });
      });
    } catch (const std::system_error& error) {
      return Error{Code::io, fmt::format("cannot start a thread: {}", error.what())};
    }
    return Door{ntohs(at.sin_port), login};
  }

  void stop_listening() {
    if (listener < 0) return;
    ::shutdown(listener, SHUT_RDWR);
    if (doorman.joinable()) doorman.join();
    ::close(std::exchange(listener, -1));
    if (accepted >= 0) ::close(std::exchange(accepted, -1));
  }

  void begin() {
    doorman.join();
    boost::asio::ip::tcp::socket socket(loop.context());
    boost::system::error_code error;
    if (accepted >= 0) socket.assign(boost::asio::ip::tcp::v4(), accepted, error);
    if (socket.is_open()) accepted = -1;
    stop_listening();
    if (!socket.is_open()) return;
    library.stream = std::make_unique<TcpStream>(std::move(socket));
    copy(library, server);
    copy(server, library);
  }

  // A failed write ends nothing: the peer's last words may still be there to read, and they say why.
  bool write_unsent(End& to) {
    const Bytes rest = to.unsent;
    const Moved moved = rest.empty() ? Moved{Went::on} : to.stream->write({&rest, 1});
    const std::size_t gone = moved.went == Went::ended ? rest.size() : moved.bytes;
    to.written += moved.bytes;
    if (&to == &server && moved.bytes > 0) path.wrote(server_socket(), moved.bytes, boottime_now());
    to.unsent.erase(to.unsent.begin(), to.unsent.begin() + static_cast<std::ptrdiff_t>(gone));
    return to.unsent.empty();
  }

  void copy(End& from, End& to) {
    thread_local Buffer chunk(relay_chunk_bytes);
    if (!from.stream) return;
    const auto again = [weak = weak_from_this(), &from, &to] {
      if (const auto self = weak.lock()) self->copy(from, to);
    };
    for (int round = 0; round < relay_chunks_in_a_turn; ++round) {
      if (!write_unsent(to)) return to.stream->wait_writable(again);
      const Moved moved = from.stream->read(chunk);
      if (moved.went == Went::would_block) return from.stream->wait_readable(again);
      if (moved.went == Went::ended) return end(from);
      if (&from == &server) {
        heard_at = boottime_now();
        path.heard();
      }
      append(to.unsent, Bytes(chunk).first(moved.bytes));
    }
    loop.post(again);
  }

  // The relay's dialer adds no TLS.
  int server_socket() const { return static_cast<TcpStream&>(*server.stream).descriptor(); }
  PathSigns signs() { return server.stream ? path.signs(server_socket(), boottime_now()) : signs_at_end; }

  void end(const End& first) {
    signs_at_end = signs();
    closed_by_server = &first == &server && !server.stream->broken();
    library.stream.reset();
    server.stream.reset();
  }

  Loop& loop;
  End library, server;
  int listener = -1;
  int accepted = -1;  // the doorman's until it is joined
  std::thread doorman;
  Instant heard_at{};
  PathWatch path;
  PathSigns signs_at_end;
  bool closed_by_server = false;
};

void LoopbackRelay::dial(const Address& server, Opened opened, Duration address_timeout) {
  close();
  signs_at_close_ = {};
  dialer_.set_address_timeout(address_timeout);
  attempt_ = dialer_.dial(server, [this, opened = std::move(opened)](Result<std::unique_ptr<Stream>> stream) {
    if (!stream) return opened(std::move(stream).error());
    pair_ = std::make_shared<Pair>(loop_, std::move(*stream));
    opened(pair_->listen());
  });
}

void LoopbackRelay::close() {
  attempt_.reset();
  signs_at_close_ = path_signs();
  if (const auto pair = std::exchange(pair_, nullptr); pair && pair->server.unsent.empty())
    pair->copy(pair->library, pair->server);
}

void LoopbackRelay::discard_unsent() {
  auto* const tcp = pair_ ? dynamic_cast<TcpStream*>(pair_->server.stream.get()) : nullptr;
  const linger reset{.l_onoff = 1, .l_linger = 0};
  if (tcp != nullptr) ::setsockopt(tcp->descriptor(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

bool LoopbackRelay::closed_by_server() const { return pair_ && pair_->closed_by_server; }

PathSigns LoopbackRelay::path_signs() const { return pair_ ? pair_->signs() : signs_at_close_; }

Instant LoopbackRelay::heard_at() const { return pair_ ? pair_->heard_at : Instant{}; }

Transfer LoopbackRelay::transfer() const {
  auto* const tcp = pair_ ? dynamic_cast<TcpStream*>(pair_->server.stream.get()) : nullptr;
  int queued = 0;
  if (tcp == nullptr || ::ioctl(tcp->descriptor(), SIOCOUTQ, &queued) != 0) return {};
  const std::uint64_t waiting = std::min(static_cast<std::uint64_t>(queued), pair_->server.written);
  return {pair_->server.written - waiting, waiting};
}

}  // namespace edgelog::io
