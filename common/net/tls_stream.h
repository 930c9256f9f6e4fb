#pragma once
// TLS over TCP. The handshake happens within the first reads and writes; a certificate or key that is not good ends the
// stream. Included by the adapters of common/io only, since it shows Asio.
#include <boost/asio/ip/tcp.hpp>

#include "common/net/shared_key.h"
#include "common/net/stream.h"
#include "common/net/tls_session.h"

namespace edgelog::io {

class TlsStream final : public Stream {
 public:
  // `socket`: connected. The error is a sentence about a file of `options`.
  static Result<std::unique_ptr<Stream>> open(boost::asio::ip::tcp::socket socket, const std::string& host,
                                              const TlsOptions& options);
  static std::unique_ptr<Stream> open(boost::asio::ip::tcp::socket socket, const SharedKey& key, SharedKey::Side side);
  TlsStream(boost::asio::ip::tcp::socket socket, TlsSession session);
  void wait_readable(std::function<void()> ready) override;
  void wait_writable(std::function<void()> ready) override;
  Moved read(MutableBytes into) override;
  Moved write(std::span<const Bytes> pieces) override;
  std::string trouble() const override { return trouble_; }

 private:
  enum class Wants : unsigned char { readable, writable };
  void wait(Wants what, std::function<void()> ready);
  Went outcome(int result, Wants& wants);

  boost::asio::ip::tcp::socket socket_;
  TlsSession session_;
  // What the socket has to allow before the next try: TLS may have to write before it can read, and the reverse.
  Wants reader_ = Wants::readable, writer_ = Wants::writable;
  bool more_ = false;  // perhaps more was received than was read
  bool ended_ = false;
  std::string trouble_;
};

}  // namespace edgelog::io
