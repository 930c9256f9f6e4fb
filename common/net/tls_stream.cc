// TLS over a TcpStream, and the choice between the two.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <utility>

#include "common/net/delivery_limit.h"
#include "common/net/tcp_stream.h"
#include "common/net/tls_errors.h"

namespace edgelog::io {
namespace {
constexpr std::size_t record_bytes = 16 << 10;  // TLS encrypts at most so many at once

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

class TlsStream final : public Stream {
 public:
  TlsStream(std::unique_ptr<TcpStream> plain, std::shared_ptr<TlsContext> context, TlsSession session, std::string host)
      : tcp_(std::move(plain)), context_(std::move(context)), session_(std::move(session)), host_(std::move(host)) {
    std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes to the socket without MSG_NOSIGNAL
  }
  // What OpenSSL has read already does not make the socket readable; it can be written to nearly always.
  void wait_readable(std::function<void()> ready) override {
    wait(more_ || ended_ ? Wants::writable : reader_, std::move(ready));
  }
  void wait_writable(std::function<void()> ready) override;
  Moved read(MutableBytes into) override;
  Moved write(std::span<const Bytes> pieces) override;
  void acknowledge() override { tcp_->acknowledge(); }
  void set_read_threshold(int bytes) override { tcp_->set_read_threshold(bytes); }
  void end_writing() override { tcp_->end_writing(); }
  std::string problem() const override { return problem_; }
  bool broken() const override { return broken_; }
  bool encrypted() const override { return SSL_is_init_finished(session_.get()) == 1; }
  std::string peer_subject() const override;
  TcpStream* tcp() const { return tcp_.get(); }

 private:
  enum class Wants : unsigned char { readable, writable };
  void wait(Wants what, std::function<void()> ready) {
    if (what == Wants::readable) return tcp_->wait_readable(std::move(ready));
    tcp_->wait_writable(std::move(ready));
  }
  using Waiter = std::shared_ptr<std::function<void()>>;  // empty once it was called
  void wait_unless_called(Wants what, const Waiter& waiter) {
    wait(what, [waiter] {
      if (const auto ready = std::exchange(*waiter, nullptr)) ready();
    });
  }
  Went outcome(int result, Wants& wants);

  std::unique_ptr<TcpStream> tcp_;
  std::shared_ptr<TlsContext> context_;
  TlsSession session_;
  std::string host_, problem_;
  // What the socket has to allow before the next try: TLS may have to write before it can read, and the reverse.
  Wants reader_ = Wants::readable, writer_ = Wants::writable;
  Waiter writer_in_handshake_;
  bool more_ = false;  // perhaps more was received than was read
  bool ended_ = false, broken_ = false;
};

// A writer may wait for the peer's part of the handshake. If the reader takes those bytes first, the socket does not
// become readable again, so read() wakes the writer.
void TlsStream::wait_writable(std::function<void()> ready) {
  if (writer_ == Wants::writable) return tcp_->wait_writable(std::move(ready));
  writer_in_handshake_ = std::make_shared<std::function<void()>>(std::move(ready));
  wait_unless_called(Wants::readable, writer_in_handshake_);
}

std::string TlsStream::peer_subject() const {
  const X509* const certificate = SSL_get0_peer_certificate(session_.get());
  if (certificate == nullptr || !encrypted() || SSL_get_verify_result(session_.get()) != X509_V_OK) return {};
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new(BIO_s_mem()), BIO_free);
  // Like Java, which writes the principals of Apache Kafka, it leaves UTF-8 as it is.
  const unsigned long format = XN_FLAG_RFC2253 & ~static_cast<unsigned long>(ASN1_STRFLGS_ESC_MSB);
  const int size = text ? X509_NAME_print_ex(text.get(), X509_get_subject_name(certificate), 0, format) : 0;
  std::string subject(static_cast<std::size_t>(std::max(size, 0)), '\0');
  return size > 0 && BIO_read(text.get(), subject.data(), size) == size ? subject : std::string();
}

Went TlsStream::outcome(int result, Wants& wants) {
  const int system_error = errno;
  const int error = SSL_get_error(session_.get(), result);
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
    wants = error == SSL_ERROR_WANT_READ ? Wants::readable : Wants::writable;
    return Went::would_block;
  }
  if (error == SSL_ERROR_SYSCALL && &wants == &reader_ && system_error != 0) broken_ = true;
  problem_ = context_->explain(session_.get(), host_);
  if (problem_ == client_without_tls) {
    // OpenSSL closes in silence. Kafka sends an alert, by which clients know that the port expects TLS.
    static constexpr std::array<unsigned char, 7> protocol_version_alert{21, 3, 3, 0, 2, 2, 70};
    const Bytes alert = std::as_bytes(std::span(protocol_version_alert));
    tcp_->write({&alert, 1});
  }
  ended_ = error != SSL_ERROR_SYSCALL || &wants == &reader_;  // a peer's last bytes can be read after a failed write
  return Went::ended;
}

Moved TlsStream::read(MutableBytes into) {
  Moved moved{ended_ ? Went::ended : Went::on};
  while (!ended_ && moved.bytes < into.size()) {
    std::size_t bytes = 0;
    if (ERR_peek_error() != 0) ERR_clear_error();  // clearing costs a tenth of a small record
    errno = 0;
    const int result = SSL_read_ex(session_.get(), into.data() + moved.bytes, into.size() - moved.bytes, &bytes);
    if (result != 1) {
      moved.went = outcome(result, reader_);
      break;
    }
    moved.bytes += bytes;
  }
  if (writer_in_handshake_ && encrypted()) wait_unless_called(Wants::writable, std::exchange(writer_in_handshake_, {}));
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

}  // namespace

void limit_delivery(Stream& stream, Duration longest) {
  const auto* const tls = dynamic_cast<TlsStream*>(&stream);
  const auto millis = static_cast<unsigned>(to_millis(longest));
  if (TcpStream* const tcp = tls != nullptr ? tls->tcp() : dynamic_cast<TcpStream*>(&stream))
    ::setsockopt(tcp->descriptor(), IPPROTO_TCP, TCP_USER_TIMEOUT, &millis, sizeof millis);
}

Result<std::unique_ptr<Stream>> open_stream(boost::asio::ip::tcp::socket socket, const std::shared_ptr<TlsContext>& tls,
                                            TlsSide side, const std::string& host) {
  auto plain = std::make_unique<TcpStream>(std::move(socket));
  if (!tls) return std::unique_ptr<Stream>(std::move(plain));
  auto session = TAKE(tls->begin(plain->descriptor(), side, host));
  return std::unique_ptr<Stream>(std::make_unique<TlsStream>(std::move(plain), tls, std::move(session), host));
}

}  // namespace edgelog::io
