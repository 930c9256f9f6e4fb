#include "common/http/connection.h"

#include <fcntl.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace edgelog::http {

Connection::Connection(int socket, io::TlsSession tls) : socket_(socket), tls_(std::move(tls)) {
  ::fcntl(socket_, F_SETFL, O_NONBLOCK);
}

Connection::~Connection() {
  if (tls_ && SSL_is_init_finished(tls_.get())) SSL_shutdown(tls_.get());
  ::close(socket_);
}

void Connection::allow_time(Duration time) {
  deadline_ = std::chrono::steady_clock::now() + std::chrono::nanoseconds(time.value());
}

bool Connection::wait(short event) const {
  for (pollfd watched{socket_, event, 0};;) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
    if (left.count() <= 0) return false;
    const int ready = ::poll(&watched, 1, static_cast<int>(left.count()));
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

bool Connection::has_input(Duration time) {
  allow_time(time);
  return !unread().empty() || has_hidden_input() || wait(POLLIN);
}

bool Connection::has_hidden_input() const { return tls_ && SSL_pending(tls_.get()) > 0; }

bool Connection::is_in_handshake() const {
  return tls_ && !SSL_is_init_finished(tls_.get()) && BIO_number_read(SSL_get_rbio(tls_.get())) > 0;
}

void Connection::rest() {
  input_ = std::string(unread());
  input_.shrink_to_fit();
  taken_ = 0;
  unsent_.shrink_to_fit();
}

bool Connection::end_input_if_silent() const {
  pollfd watched{socket_, POLLIN, 0};
  return ::poll(&watched, 1, 0) == 0 && ::shutdown(socket_, SHUT_RD) == 0;
}

// Returns -1 after an error, and 0 where it would have to wait for input but must not.
template <class Transfer>
ssize_t Connection::retry(short event, Transfer transfer, bool await_input) {
  do {
    if (tls_) ERR_clear_error();
    const ssize_t moved = transfer();
    if (moved > 0) return moved;
    if (tls_) {
      const int reason = SSL_get_error(tls_.get(), static_cast<int>(moved));
      if (reason == SSL_ERROR_SSL) note_handshake_fault();
      if (reason != SSL_ERROR_WANT_READ && reason != SSL_ERROR_WANT_WRITE) return -1;
      event = reason == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT;
    } else if (moved == 0 || (errno != EAGAIN && errno != EINTR)) {
      return -1;
    }
    if (event == POLLIN && !await_input) return 0;
  } while (wait(event));
  return -1;
}

// A health check connects and sends nothing.
void Connection::note_handshake_fault() {
  const bool began = BIO_number_read(SSL_get_rbio(tls_.get())) > 0;
  if (!began || SSL_get_state(tls_.get()) == TLS_ST_OK) return;
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  handshake_fault_ = reason != nullptr ? reason : "unknown reason";
}

ssize_t Connection::receive(bool await_input) {
  std::array<char, 4 << 10> piece{};
  const auto transfer = [&] {
    return tls_ ? SSL_read(tls_.get(), piece.data(), static_cast<int>(piece.size()))
                : ::recv(socket_, piece.data(), piece.size(), 0);
  };
  const ssize_t received = failed_ ? -1 : retry(POLLIN, transfer, await_input);
  failed_ = received < 0;
  input_.erase(0, std::exchange(taken_, 0));
  if (!failed_) input_.append(piece.data(), static_cast<std::size_t>(received));
  return received;
}

bool Connection::gather() { return receive(false) >= 0; }

std::string_view Connection::peek() {
  if (!unread().empty()) return unread();
  failed_ = failed_ || !flush();
  receive(true);
  return unread();
}

void Connection::skip_empty_lines() { taken_ += std::min(unread().find_first_not_of("\r\n"), unread().size()); }

std::string_view Connection::read(std::size_t size) {
  if (bytes_left_ == 0) return {};
  const std::string_view taken = peek().substr(0, std::min(size, bytes_left_));
  taken_ += taken.size();
  bytes_left_ -= taken.size();
  return taken;
}

ssize_t Connection::send_some(std::string_view bytes) {
  const std::size_t size = std::min<std::size_t>(bytes.size(), 1 << 20);
  return retry(POLLOUT, [&] {
    return tls_ ? SSL_write(tls_.get(), bytes.data(), static_cast<int>(size))
                : ::send(socket_, bytes.data(), size, MSG_NOSIGNAL);
  });
}

ssize_t Connection::write(const char* from, std::size_t size) {
  constexpr std::size_t unsent_bytes_max = 1400;
  if (unsent_.size() + size > unsent_bytes_max) return flush() ? send_some({from, size}) : -1;
  unsent_.append(from, size);
  return static_cast<ssize_t>(size);
}

bool Connection::flush() {
  while (!unsent_.empty()) {
    const ssize_t sent = send_some(unsent_);
    if (sent < 0) return false;
    unsent_.erase(0, static_cast<std::size_t>(sent));
  }
  return true;
}

void Connection::discard_input() {
  if (tls_ && SSL_is_init_finished(tls_.get())) SSL_shutdown(tls_.get());
  ::shutdown(socket_, SHUT_WR);
  allow_time(seconds(2));
  while (wait(POLLIN) && ::recv(socket_, nullptr, 1 << 20, MSG_TRUNC) > 0) {
  }
}

std::string Connection::find_peer() const {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;
  auto* address = reinterpret_cast<sockaddr*>(&storage);
  char host[NI_MAXHOST] = "";
  if (::getpeername(socket_, address, &size) == 0)
    ::getnameinfo(address, size, host, sizeof host, nullptr, 0, NI_NUMERICHOST);
  constexpr std::string_view mapped_v4 = "::ffff:";
  return std::string_view(host).starts_with(mapped_v4) ? host + mapped_v4.size() : host;
}

}  // namespace edgelog::http
