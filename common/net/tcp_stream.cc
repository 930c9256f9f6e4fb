#include "common/net/tcp_stream.h"

#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <utility>

namespace edgelog::io {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

Moved outcome(const error_code& error, std::size_t bytes) {
  if (!error) return {Went::on, bytes};
  if (error == asio::error::would_block || error == asio::error::try_again) return {Went::would_block, bytes};
  return {Went::ended, bytes};
}

auto once(std::function<void()> ready) {
  return [ready = std::move(ready)](const error_code& error) {
    if (error != asio::error::operation_aborted) ready();
  };
}

}  // namespace

TcpStream::TcpStream(tcp::socket socket) : socket_(std::move(socket)) {
  error_code ignored;  // a socket that is broken already shows it at the first read
  socket_.non_blocking(true, ignored);
  socket_.set_option(tcp::no_delay(true), ignored);
}

void TcpStream::wait_readable(std::function<void()> ready) {
  socket_.async_wait(tcp::socket::wait_read, once(std::move(ready)));
}

void TcpStream::wait_writable(std::function<void()> ready) {
  socket_.async_wait(tcp::socket::wait_write, once(std::move(ready)));
}

// With an even value, Linux sends the ACK and then delays the next one again (do_tcp_setsockopt in net/ipv4/tcp.c). The
// peer's small writes then gather until our next read, instead of each taking a segment and an ACK.
void TcpStream::acknowledge() {
  const int once_only = 2;
  ::setsockopt(descriptor(), IPPROTO_TCP, TCP_QUICKACK, &once_only, sizeof once_only);
}

// Since Linux 4.18, a lower value also wakes a waiter whose bytes are there already (tcp_set_rcvlowat in
// net/ipv4/tcp.c).
void TcpStream::set_read_threshold(int bytes) {
  ::setsockopt(descriptor(), SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes);
}

Moved TcpStream::read(MutableBytes into) {
  error_code error;
  const std::size_t bytes = socket_.read_some(asio::buffer(into.data(), into.size()), error);
  const Moved moved = outcome(error, bytes);
  if (moved.went == Went::ended && error != asio::error::eof) broken_ = true;
  return moved;
}

Moved TcpStream::write(std::span<const Bytes> pieces) {
  std::array<asio::const_buffer, pieces_max> buffers;
  const std::size_t count = std::min(pieces.size(), buffers.size());
  for (std::size_t i = 0; i < count; ++i) buffers[i] = asio::const_buffer(pieces[i].data(), pieces[i].size());
  error_code error;
  const std::size_t bytes = socket_.write_some(std::span<const asio::const_buffer>(buffers.data(), count), error);
  return outcome(error, bytes);
}

}  // namespace edgelog::io
