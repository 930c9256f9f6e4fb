#include "common/net/byte_link.h"

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/net/tcp_stream.h"
#include "common/net/tls_stream.h"

namespace edgelog::io {
namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {
constexpr std::size_t chunk_bytes = 64 << 10;
constexpr int reads_in_a_turn = 8;
constexpr std::size_t kept_bytes = 4 << 10;  // by a connection that is idle

// Where all connections of a thread read into, so that an idle one holds no memory.
MutableBytes scratch() {
  thread_local Buffer bytes(chunk_bytes);
  return bytes;
}
}  // namespace

struct ByteLink::State : std::enable_shared_from_this<ByteLink::State> {
  State(Loop& owner, ByteLinkHandlers given, ByteLinkOptions limits)
      : loop(owner),
        handlers(std::move(given)),
        options(std::move(limits)),
        resolver(owner.context()),
        socket(owner.context()),
        patience(owner, [this] { give_up_address(); }) {}

  void try_next(const std::string& before);
  void give_up_address();
  void connected();
  void opened(std::unique_ptr<Stream> connected);
  void wait_to_read();
  void on_readable();
  void offer(Bytes fresh);
  void flush();
  void reset();
  void fail(const std::string& reason);

  // `call` with this state, unless another connection was begun meanwhile.
  template <class Call>
  auto guarded(Call call) {
    return [weak = weak_from_this(), number = connection, call = std::move(call)](auto&&... arguments) {
      const auto self = weak.lock();
      if (self && self->connection == number) call(*self, std::forward<decltype(arguments)>(arguments)...);
    };
  }

  Loop& loop;
  const ByteLinkHandlers handlers;
  const ByteLinkOptions options;
  tcp::resolver resolver;
  tcp::socket socket;  // until it is connected
  Alarm patience;
  std::string host;
  std::vector<tcp::endpoint> addresses;  // not yet tried, the next one last
  std::unique_ptr<Stream> stream;
  std::uint64_t connection = 0;
  Buffer received, out;
  std::size_t sent = 0;  // of `out`
  bool reading = false, writing = false, flush_posted = false, paused = false, offering = false;
};

void ByteLink::State::try_next(const std::string& before) {
  if (addresses.empty()) return fail("connect: " + before);
  const tcp::endpoint address = addresses.back();
  addresses.pop_back();
  socket = tcp::socket(loop.context());
  patience.wake_at(boottime_now() + options.address_timeout);
  socket.async_connect(address, guarded([](State& self, const error_code& error) {
                         self.patience.wake_at(never);
                         if (!error && self.socket.is_open()) return self.connected();
                         const bool late = !error || error == asio::error::operation_aborted;
                         self.try_next(late ? "timed out" : error.message());
                       }));
}

void ByteLink::State::give_up_address() {
  error_code ignored;
  if (!stream) socket.close(ignored);  // its handler tries the next one
}

void ByteLink::State::connected() {
  if (!options.tls.on) return opened(std::make_unique<TcpStream>(std::move(socket)));
  auto encrypted = TlsStream::open(std::move(socket), host, options.tls);
  if (!encrypted) return fail(encrypted.error().what);
  opened(std::move(*encrypted));
}

void ByteLink::State::opened(std::unique_ptr<Stream> connected) {
  stream = std::move(connected);
  const auto keep = shared_from_this();
  const std::uint64_t number = connection;
  if (handlers.opened) handlers.opened();
  if (connection != number || !stream) return;
  flush();
  wait_to_read();
}

void ByteLink::State::wait_to_read() {
  if (!stream || reading || paused || received.size() >= options.unused_bytes_max) return;
  reading = true;
  stream->wait_readable(guarded([](State& self) {
    self.reading = false;
    self.on_readable();
  }));
}

void ByteLink::State::on_readable() {
  const auto keep = shared_from_this();
  const std::uint64_t number = connection;
  for (int round = 0; round < reads_in_a_turn && !paused; ++round) {
    const Moved moved = stream->read(scratch());
    if (moved.bytes > 0) offer(scratch().first(moved.bytes));
    if (connection != number || !stream) return;
    if (moved.went == Went::ended) return fail("closed by the other side");
    if (moved.bytes < chunk_bytes || received.size() >= options.unused_bytes_max) break;
  }
  wait_to_read();
}

// What was kept, and `fresh` behind it.
void ByteLink::State::offer(Bytes fresh) {
  if (offering || paused) return append(received, fresh);
  if (received.empty() && fresh.empty()) return;
  offering = true;
  const auto keep = shared_from_this();
  const std::uint64_t number = connection;
  Buffer kept = std::exchange(received, {});  // a handler may begin another connection
  if (!kept.empty()) append(kept, fresh);
  const Bytes all = kept.empty() ? fresh : Bytes(kept);
  const std::size_t used = handlers.received(all);
  if (connection != number) return;
  offering = false;
  ASSERT(used <= all.size());
  if (used == all.size()) return;
  if (kept.empty()) {
    append(received, fresh.subspan(used));
  } else {
    kept.erase(kept.begin(), kept.begin() + static_cast<std::ptrdiff_t>(used));
    received = std::move(kept);
  }
}

void ByteLink::State::flush() {
  flush_posted = false;
  if (!stream || writing) return;
  while (sent < out.size()) {
    const Bytes rest = Bytes(out).subspan(sent);
    const Moved moved = stream->write({&rest, 1});
    if (moved.went == Went::ended) return fail("connection broken");
    sent += moved.bytes;
    if (moved.went != Went::would_block) continue;
    // A queue that is never empty must not keep all that it has sent.
    if (sent > chunk_bytes && sent > out.size() / 2) {
      out.erase(out.begin(), out.begin() + static_cast<std::ptrdiff_t>(sent));
      sent = 0;
    }
    writing = true;
    stream->wait_writable(guarded([](State& self) {
      self.writing = false;
      self.flush();
    }));
    return;
  }
  if (out.empty()) return;
  if (out.capacity() > kept_bytes)
    Buffer().swap(out);
  else
    out.clear();
  sent = 0;
  const auto keep = shared_from_this();
  if (handlers.drained) handlers.drained();
}

void ByteLink::State::reset() {
  ++connection;
  resolver.cancel();
  patience.wake_at(never);
  error_code ignored;
  socket.close(ignored);
  stream.reset();
  addresses.clear();
  received.clear();
  out.clear();
  sent = 0;
  reading = writing = flush_posted = paused = offering = false;
}

void ByteLink::State::fail(const std::string& reason) {
  const auto keep = shared_from_this();
  reset();
  if (handlers.closed) handlers.closed(reason);
}

ByteLink::ByteLink(Loop& loop, ByteLinkHandlers handlers, ByteLinkOptions options)
    : state_(std::make_shared<State>(loop, std::move(handlers), std::move(options))) {}

ByteLink::~ByteLink() { state_->reset(); }

void ByteLink::dial(const Address& address) {
  state_->reset();
  state_->host = address.host;
  state_->resolver.async_resolve(
      address.host, std::to_string(address.port), tcp::resolver::numeric_service,
      state_->guarded([](State& self, const error_code& error, const tcp::resolver::results_type& found) {
        if (error) return self.fail("resolve: " + error.message());
        for (const auto& one : found) self.addresses.insert(self.addresses.begin(), one.endpoint());
        self.try_next("no address");
      }));
}

void ByteLink::adopt(std::unique_ptr<Stream> stream) {
  state_->reset();
  state_->opened(std::move(stream));
}

void ByteLink::close() { state_->reset(); }

void ByteLink::send(Bytes bytes) {
  append(state_->out, bytes);
  if (std::exchange(state_->flush_posted, true)) return;
  asio::post(state_->loop.context(), state_->guarded([](State& self) { self.flush(); }));
}

std::size_t ByteLink::unsent() const { return state_->out.size() - state_->sent; }

void ByteLink::flush() { state_->flush(); }

void ByteLink::pause() { state_->paused = true; }

void ByteLink::read_on() {
  const auto state = state_;  // a handler may destroy this object
  state->paused = false;
  state->offer({});
  state->wait_to_read();
}

}  // namespace edgelog::io
