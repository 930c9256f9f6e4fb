#pragma once
// The plain TCP stream. Included by the adapters of common/net only, since it shows Asio.
#include <sys/socket.h>

#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <span>

#include "common/net/stream.h"
#include "common/net/tls_context.h"

namespace edgelog::io {

class TcpStream final : public Stream {
 public:
  // Takes a connected socket; makes it non-blocking and turns Nagle's algorithm off.
  explicit TcpStream(boost::asio::ip::tcp::socket socket);
  void wait_readable(std::function<void()> ready) override;
  void wait_writable(std::function<void()> ready) override;
  Moved read(MutableBytes into) override;
  Moved write(std::span<const Bytes> pieces) override;
  void acknowledge() override;
  void set_read_threshold(int bytes) override;
  void end_writing() override { ::shutdown(descriptor(), SHUT_WR); }
  bool broken() const override { return broken_; }
  int descriptor() { return socket_.native_handle(); }

 private:
  boost::asio::ip::tcp::socket socket_;
  bool broken_ = false;
};

// A stream over a connected socket, with TLS unless `tls` is null. The handshake happens within the first reads and
// writes; a refused certificate or key ends the stream.
Result<std::unique_ptr<Stream>> open_stream(boost::asio::ip::tcp::socket socket, const std::shared_ptr<TlsContext>& tls,
                                            TlsSide side, const std::string& host);

}  // namespace edgelog::io
