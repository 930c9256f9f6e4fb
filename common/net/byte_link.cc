#include "common/net/byte_link.h"

#include <utility>

#include "common/base/assert.h"
#include "common/net/dialer.h"

namespace edgelog::io {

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
        dialer(owner, {.tls = options.tls, .address_timeout = options.address_timeout, .proxy = options.proxy}) {}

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
  Dialer dialer;
  std::shared_ptr<Dialer::Attempt> attempt;
  std::unique_ptr<Stream> stream;
  std::uint64_t connection = 0;
  Buffer received, out;
  std::size_t sent = 0;  // of `out`
  bool reading = false, writing = false, flush_posted = false, paused = false, offering = false;
};

void ByteLink::State::opened(std::unique_ptr<Stream> connected) {
  attempt.reset();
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
    if (moved.bytes > 0 && options.quick_ack) stream->acknowledge();
    if (moved.bytes > 0) offer(scratch().first(moved.bytes));
    if (connection != number || !stream) return;
    if (moved.went == Went::ended) return fail(stream->broken() ? broken_by_network : "closed by the other side");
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
    if (moved.went == Went::ended && options.reads_to_end) break;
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
  attempt.reset();
  stream.reset();
  received.clear();
  out.clear();
  sent = 0;
  reading = writing = flush_posted = paused = offering = false;
}

void ByteLink::State::fail(const std::string& reason) {
  const auto keep = shared_from_this();
  const std::string problem = stream ? stream->problem() : "";
  reset();
  if (handlers.closed) handlers.closed(problem.empty() ? reason : std::string(not_encrypted) + ": " + problem);
}

ByteLink::ByteLink(Loop& loop, ByteLinkHandlers handlers, ByteLinkOptions options)
    : state_(std::make_shared<State>(loop, std::move(handlers), std::move(options))) {}

ByteLink::~ByteLink() { state_->reset(); }

void ByteLink::dial(const Address& address) {
  state_->reset();
  state_->attempt =
      state_->dialer.dial(address, state_->guarded([](State& self, Result<std::unique_ptr<Stream>> stream) {
        stream ? self.opened(std::move(*stream)) : self.fail(stream.error().what);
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
  state_->loop.post(state_->guarded([](State& self) { self.flush(); }));
}

std::size_t ByteLink::unsent() const { return state_->out.size() - state_->sent; }

void ByteLink::flush() { state_->flush(); }

void ByteLink::end_writing() {
  if (state_->stream) state_->stream->end_writing();
}

void ByteLink::set_read_threshold(int bytes) {
  if (state_->stream) state_->stream->set_read_threshold(bytes);
}

bool ByteLink::paused() const { return state_->paused; }

void ByteLink::pause() { state_->paused = true; }

void ByteLink::read_on() {
  const auto state = state_;  // a handler may destroy this object
  state->paused = false;
  state->offer({});
  state->wait_to_read();
}

}  // namespace edgelog::io
