#include "common/net/tcp_client.h"

#include <array>
#include <deque>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/net/dialer.h"

namespace edgelog::io {

namespace {
constexpr std::size_t prefix_bytes = 4;
constexpr std::size_t read_bytes_max = 256 << 10;

// For the whole frame that `begun` begins, and `more` bytes that came: a large one is not to be copied as it grows.
void make_room(Buffer& begun, std::size_t more) {
  if (begun.size() < prefix_bytes || begun.capacity() - begun.size() >= more) return;
  const auto length = load_big<std::int32_t>(begun.data());
  if (length > 0) begun.reserve(static_cast<std::size_t>(length) + prefix_bytes + read_bytes_max);
}

bool is_tls_alert(Bytes data) { return as_text(data).starts_with("\x15\x03"); }  // RFC 8446, 5.1

std::string why_ended(const Stream& stream, const char* otherwise) {
  const std::string problem = stream.problem();
  return problem.empty() ? otherwise : std::string(not_encrypted) + ": " + problem;
}

struct Link {
  Link(LinkId number, LinkEvents& called) : id(number), events(called) {}
  const LinkId id;
  LinkEvents& events;
  std::shared_ptr<Dialer::Attempt> attempt;  // until it is connected
  std::unique_ptr<Stream> stream;            // from then on
  bool gone = false;
  Buffer pending;  // the beginning of a frame
  std::deque<Buffer> out;
  std::size_t out_sent = 0;  // of out.front()
  std::size_t unsent = 0;
  bool writing = false, flush_posted = false;
};
using LinkPtr = std::shared_ptr<Link>;
}  // namespace

struct TcpClient::State : std::enable_shared_from_this<TcpClient::State> {
  State(Loop& owner, TcpClientOptions limits)
      : loop(owner),
        options(std::move(limits)),
        dialer(owner, {.tls = options.tls,
                       .address_timeout = options.address_timeout,
                       .caller_times_out = true,
                       .resolve = options.resolve}),
        scratch(read_bytes_max) {}

  void dialled(LinkId id, Result<std::unique_ptr<Stream>> stream);
  void wait_to_read(const LinkPtr& link);
  void on_readable(const LinkPtr& link);
  bool read_once(const LinkPtr& link);
  std::optional<std::size_t> take_frames(const LinkPtr& link, Bytes data);
  void flush(const LinkPtr& link);
  void drop_sent(Link& link, std::size_t bytes);
  void forget(const LinkPtr& link);
  void fail(const LinkPtr& link, const std::string& reason);

  Loop& loop;
  const TcpClientOptions options;
  Dialer dialer;
  Buffer scratch;
  std::unordered_map<LinkId, LinkPtr> links;
  std::uint64_t last_id = 0;
};

void TcpClient::State::dialled(LinkId id, Result<std::unique_ptr<Stream>> stream) {
  const auto keep = shared_from_this();  // an event may destroy the client
  const LinkPtr link = links.at(id);
  if (!stream) return fail(link, stream.error().what);
  link->attempt.reset();
  link->stream = std::move(*stream);
  link->events.opened(link->id);
  if (link->gone) return;
  wait_to_read(link);
  flush(link);
}

void TcpClient::State::wait_to_read(const LinkPtr& link) {
  if (link->gone) return;
  link->stream->wait_readable([weak = weak_from_this(), weak_link = std::weak_ptr<Link>(link)] {
    const auto self = weak.lock();
    const auto locked = weak_link.lock();
    if (self && locked && !locked->gone) self->on_readable(locked);
  });
}

void TcpClient::State::on_readable(const LinkPtr& link) {
  for (int round = 0; round < 8 && read_once(link); ++round) {
  }
  wait_to_read(link);
}

// True if more may be there at once.
bool TcpClient::State::read_once(const LinkPtr& link) {
  const Moved moved = link->stream->read(scratch);
  if (moved.bytes > 0) {
    const Bytes fresh = Bytes(scratch).first(moved.bytes);
    Buffer whole;  // not `pending` itself: an event may close the link
    if (!link->pending.empty()) {
      whole = std::move(link->pending);
      make_room(whole, fresh.size());
      append(whole, fresh);
    }
    const Bytes data = whole.empty() ? fresh : Bytes(whole);
    const auto used = take_frames(link, data);
    if (link->gone) return false;
    if (!used) return fail(link, is_tls_alert(data) ? std::string(expects_tls) : "frame too long"), false;
    if (*used < data.size()) link->events.receiving(link->id);
    if (*used == 0 && !whole.empty()) {
      link->pending = std::move(whole);
    } else {
      link->pending.assign(data.begin() + static_cast<std::ptrdiff_t>(*used), data.end());
    }
  }
  if (moved.went == Went::ended) return fail(link, why_ended(*link->stream, "closed by the peer")), false;
  return moved.went == Went::on && moved.bytes == scratch.size();
}

// Bytes of whole frames at the beginning of `data`; nothing for a length that is out of bounds.
std::optional<std::size_t> TcpClient::State::take_frames(const LinkPtr& link, Bytes data) {
  std::size_t used = 0;
  while (!link->gone && data.size() - used >= prefix_bytes) {
    const auto length = load_big<std::int32_t>(data.data() + used);
    if (length < 0 || static_cast<std::size_t>(length) > options.frame_bytes_max) return std::nullopt;
    const auto size = static_cast<std::size_t>(length);
    if (data.size() - used - prefix_bytes < size) break;
    link->events.received(link->id, data.subspan(used + prefix_bytes, size));
    used += prefix_bytes + size;
  }
  return used;
}

void TcpClient::State::flush(const LinkPtr& link) {
  link->flush_posted = false;
  if (link->gone || !link->stream || link->writing) return;
  while (!link->out.empty()) {
    std::array<Bytes, pieces_max> pieces;
    std::size_t count = 0;
    for (auto at = link->out.begin(); at != link->out.end() && count < pieces.size(); ++at) pieces[count++] = *at;
    pieces[0] = pieces[0].subspan(link->out_sent);
    const Moved moved = link->stream->write(std::span<const Bytes>(pieces.data(), count));
    if (moved.went == Went::ended) return fail(link, why_ended(*link->stream, "write: connection broken"));
    drop_sent(*link, moved.bytes);
    if (moved.went != Went::would_block) continue;
    link->writing = true;
    link->stream->wait_writable([weak = weak_from_this(), weak_link = std::weak_ptr<Link>(link)] {
      const auto self = weak.lock();
      const auto locked = weak_link.lock();
      if (!self || !locked || locked->gone) return;
      locked->writing = false;
      self->flush(locked);
    });
    return;
  }
}

void TcpClient::State::drop_sent(Link& link, std::size_t bytes) {
  ASSERT(bytes <= link.unsent);
  link.unsent -= bytes;
  for (link.out_sent += bytes; !link.out.empty() && link.out_sent >= link.out.front().size(); link.out.pop_front())
    link.out_sent -= link.out.front().size();
}

void TcpClient::State::forget(const LinkPtr& link) {
  link->gone = true;
  link->attempt.reset();
  link->stream.reset();
  links.erase(link->id);
}

void TcpClient::State::fail(const LinkPtr& link, const std::string& reason) {
  if (link->gone) return;
  forget(link);
  link->events.closed(link->id, reason);
}

TcpClient::TcpClient(Loop& loop, TcpClientOptions options)
    : state_(std::make_shared<State>(loop, std::move(options))) {}

TcpClient::~TcpClient() {
  while (!state_->links.empty()) state_->forget(LinkPtr(state_->links.begin()->second));
}

LinkId TcpClient::dial(const Address& address, LinkEvents& events) {
  const LinkId id{++state_->last_id};
  const auto link = std::make_shared<Link>(id, events);
  state_->links.emplace(id, link);
  link->attempt = state_->dialer.dial(address, [state = state_.get(), id](Result<std::unique_ptr<Stream>> stream) {
    state->dialled(id, std::move(stream));
  });
  return id;
}

void TcpClient::send(LinkId id, Buffer frame) {
  const auto found = state_->links.find(id);
  if (found == state_->links.end()) return;
  const LinkPtr link = found->second;
  ASSERT(frame.size() >= prefix_bytes && load_big<std::int32_t>(frame.data()) + prefix_bytes == frame.size());
  link->unsent += frame.size();
  link->out.push_back(std::move(frame));
  if (link->flush_posted) return;
  link->flush_posted = true;  // what else is sent in this turn goes out with it
  state_->loop.post([weak = std::weak_ptr<State>(state_), link] {
    if (const auto state = weak.lock()) state->flush(link);
  });
}

std::size_t TcpClient::unsent(LinkId id) const {
  const auto found = state_->links.find(id);
  return found == state_->links.end() ? 0 : found->second->unsent;
}

void TcpClient::close(LinkId id) {
  const auto found = state_->links.find(id);
  if (found == state_->links.end()) return;
  const LinkPtr link = found->second;
  state_->forget(link);
}

}  // namespace edgelog::io
