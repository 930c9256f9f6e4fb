#include "common/net/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <csignal>
#include <utility>

namespace edgelog::io {
using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {
constexpr std::size_t record_bytes = 16 << 10;  // TLS encrypts at most so many at once

void prepare(tcp::socket& socket) {
  error_code ignored;  // a socket that is broken already shows it at the first read
  socket.native_non_blocking(true, ignored);
  socket.set_option(tcp::no_delay(true), ignored);
}

// What makes the next record of `pieces`, without the first `skip` bytes: small pieces would each cost a record and a
// system call. A write that is tried again begins with the same bytes.
Bytes next_record(std::span<const Bytes> pieces, std::size_t skip) {
  thread_local Buffer gathered;
  gathered.clear();
  for (const Bytes& piece : pieces) {
    const Bytes rest = piece.subspan(std::min(skip, piece.size()));
    skip -= piece.size() - rest.size();
    if (gathered.empty() && rest.size() >= record_bytes) return rest.first(record_bytes);
    append(gathered, rest.first(std::min(rest.size(), record_bytes - gathered.size())));
    if (gathered.size() == record_bytes) break;
  }
  return gathered;
}
}  // namespace

Result<std::unique_ptr<Stream>> TlsStream::open(tcp::socket socket, const std::string& host,
                                                const TlsOptions& options) {
  prepare(socket);
  auto session = begin_tls(socket.native_handle(), host, options, TlsJudge::refuse);
  if (!session) return session.error();
  return std::unique_ptr<Stream>(std::make_unique<TlsStream>(std::move(socket), std::move(*session)));
}

std::unique_ptr<Stream> TlsStream::open(tcp::socket socket, const SharedKey& key, SharedKey::Side side) {
  prepare(socket);
  TlsSession session = key.begin(socket.native_handle(), side);
  return std::make_unique<TlsStream>(std::move(socket), std::move(session));
}

TlsStream::TlsStream(tcp::socket socket, TlsSession session)
    : socket_(std::move(socket)), session_(std::move(session)) {
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes to the socket without MSG_NOSIGNAL
}

void TlsStream::wait(Wants what, std::function<void()> ready) {
  socket_.async_wait(what == Wants::readable ? tcp::socket::wait_read : tcp::socket::wait_write,
                     [ready = std::move(ready)](const error_code& error) {
                       if (error != boost::asio::error::operation_aborted) ready();
                     });
}

void TlsStream::wait_readable(std::function<void()> ready) {
  // What OpenSSL has read already does not make the socket readable; it can be written to nearly always.
  wait(more_ ? Wants::writable : reader_, std::move(ready));
}

void TlsStream::wait_writable(std::function<void()> ready) { wait(writer_, std::move(ready)); }

Went TlsStream::outcome(int result, Wants& wants) {
  switch (SSL_get_error(session_.get(), result)) {
    case SSL_ERROR_WANT_READ: wants = Wants::readable; return Went::would_block;
    case SSL_ERROR_WANT_WRITE: wants = Wants::writable; return Went::would_block;
    case SSL_ERROR_SSL:
      if (ERR_GET_REASON(ERR_peek_last_error()) != SSL_R_UNEXPECTED_EOF_WHILE_READING) trouble_ = tls_error();
      break;
    default: break;
  }
  ended_ = true;
  return Went::ended;
}

Moved TlsStream::read(MutableBytes into) {
  Moved moved{ended_ ? Went::ended : Went::on};
  while (!ended_ && moved.bytes < into.size()) {
    std::size_t bytes = 0;
    ERR_clear_error();
    const int result = SSL_read_ex(session_.get(), into.data() + moved.bytes, into.size() - moved.bytes, &bytes);
    if (result != 1) {
      moved.went = outcome(result, reader_);
      break;
    }
    moved.bytes += bytes;
  }
  more_ = moved.bytes == into.size();
  if (moved.bytes > 0) moved.went = Went::on;  // the next read tells how it ended
  return moved;
}

Moved TlsStream::write(std::span<const Bytes> pieces) {
  Moved moved{ended_ ? Went::ended : Went::on};
  while (!ended_) {
    const Bytes record = next_record(pieces, moved.bytes);
    if (record.empty()) break;
    std::size_t bytes = 0;
    ERR_clear_error();
    const int result = SSL_write_ex(session_.get(), record.data(), record.size(), &bytes);
    if (result != 1) {
      moved.went = outcome(result, writer_);
      break;
    }
    moved.bytes += bytes;
  }
  return moved;
}

}  // namespace edgelog::io
