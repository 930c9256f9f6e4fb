#include "edge-agent/adapters/inputs/socket_input.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/write.hpp>
#include <map>
#include <utility>

#include "common/base/log.h"
#include "common/io/process.h"

namespace edgelog::agent {
namespace {

namespace asio = boost::asio;
using local = asio::local::stream_protocol;

constexpr std::size_t connections_max = 256;
constexpr std::size_t chunk_bytes = 16 << 10;
constexpr Duration accept_pause = milliseconds(500);
constexpr int ticket_bits = 40;  // of lines; above them the connection's number

bool has_socket_event(local::socket& socket, decltype(pollfd::events) event) {
  pollfd watched{socket.native_handle(), event, 0};
  return ::poll(&watched, 1, 0) > 0 && (watched.revents & event) != 0;
}

}  // namespace

struct SocketInput::State : std::enable_shared_from_this<SocketInput::State> {
  struct Connection {
    Connection(std::uint64_t n, local::socket s, Intake& intake)
        : number(n), socket(std::move(s)), feed(intake, true) {}
    std::uint64_t number;
    local::socket socket;
    LineFeed feed;
    std::array<char, chunk_bytes> chunk;
    bool reading = false, ended = false, writing = false;
    bool takes_answers = true;
    bool cut_off = false;                  // by a stop, so its sender will repeat an incomplete last line
    std::uint64_t asked = 0, durable = 0;  // lines
    std::string waiting, leaving;          // the newest answer, and what is being written
  };
  using Ref = std::shared_ptr<Connection>;

  State(io::Loop& loop, std::string p, Intake& i, Driver& d)
      : path(std::move(p)), intake(i), driver(d), acceptor(loop.context()), again(loop, [this] { accept(); }) {}

  std::string path;
  Intake& intake;
  Driver& driver;
  SocketInput* owner = nullptr;
  local::acceptor acceptor;
  io::Alarm again;        // where none can be accepted: no descriptor is left
  bool at_limit = false;  // further senders wait in the backlog: one that never reads would not notice a refusal
  bool warned_of_limit = false;
  std::uint64_t next_number = 1;
  std::map<std::uint64_t, Ref> connections;

  void accept();
  void adopt(local::socket socket);
  void end_reading(const Ref& c);
  void read(const Ref& c);
  void advance(const Ref& c);
  void answer(const Ref& c, std::string_view line);
  void write(const Ref& c);
  void close(const Ref& c);
  void close_if_done(const Ref& c);
};

void SocketInput::State::accept() {
  at_limit = connections.size() >= connections_max;
  if (at_limit && !std::exchange(warned_of_limit, true))
    LOG(warning, "{}: {} senders are connected; further ones wait until one leaves", path, connections_max);
  if (at_limit) return;
  acceptor.async_accept([self = shared_from_this()](boost::system::error_code error, local::socket socket) {
    if (self->owner == nullptr) return;
    if (!error) self->adopt(std::move(socket));
    if (!self->acceptor.is_open()) return;
    if (error) return self->again.wake_at(io::boottime_now() + accept_pause);
    self->accept();
  });
}

void SocketInput::State::adopt(local::socket socket) {
  const auto c = std::make_shared<Connection>(next_number++, std::move(socket), intake);
  connections.emplace(c->number, c);
  if (!acceptor.is_open()) end_reading(c);
  read(c);
}

void SocketInput::State::end_reading(const Ref& c) {
  c->cut_off = !has_socket_event(c->socket, POLLRDHUP);
  ::shutdown(c->socket.native_handle(), SHUT_RD);
}

void SocketInput::State::read(const Ref& c) {
  if (c->reading || c->ended) return;
  c->reading = true;
  c->socket.async_read_some(asio::buffer(c->chunk),
                            [self = shared_from_this(), c](boost::system::error_code error, std::size_t bytes) {
                              c->reading = false;
                              if (self->owner == nullptr || !self->connections.contains(c->number)) return;
                              c->ended = static_cast<bool>(error);
                              c->feed.feed({c->chunk.data(), error ? 0 : bytes});
                              self->advance(c);
                            });
}

// What was fed is delivered as far as the driver takes it; the next bytes are read when all of it is.
void SocketInput::State::advance(const Ref& c) {
  const std::uint64_t refused = c->feed.tally().refused;
  const bool done = c->ended && !c->cut_off ? c->feed.finish() : c->feed.go_on();
  driver.settle();
  if (c->feed.lines() > c->asked) {
    c->asked = c->feed.lines();
    driver.awaited_by(intake.options().identity, "");  // a script may reconnect for each line
    driver.awaited_by(intake.options().identity, std::to_string(c->number));
    driver.when_durable(*owner, c->number << ticket_bits | c->asked);
  } else if (c->feed.tally().refused > refused) {
    answer(c, c->feed.answer(c->durable));
  }
  if (done) read(c);
  close_if_done(c);
}

// The end came, the last of its lines is durable, and the other side was told.
void SocketInput::State::close_if_done(const Ref& c) {
  if (c->ended && c->feed.idle() && c->durable == c->feed.lines() && !c->writing && c->waiting.empty()) close(c);
}

// The newest says all that those before it say: a reader that is slow misses those.
void SocketInput::State::answer(const Ref& c, std::string_view line) {
  if (!c->takes_answers) return close_if_done(c);
  c->waiting = line;
  write(c);
}

void SocketInput::State::write(const Ref& c) {
  if (c->writing || c->waiting.empty()) return;
  c->writing = true;
  c->leaving.clear();
  std::swap(c->leaving, c->waiting);
  asio::async_write(c->socket, asio::buffer(c->leaving),
                    [self = shared_from_this(), c](boost::system::error_code error, std::size_t) {
                      c->writing = false;
                      // A sender may close at once. What it wrote before is still to be read.
                      c->takes_answers = !error;
                      if (error) c->waiting.clear();
                      self->write(c);
                      self->close_if_done(c);
                    });
}

void SocketInput::State::close(const Ref& c) {
  boost::system::error_code ignored;
  c->socket.close(ignored);
  connections.erase(c->number);
  if (at_limit && acceptor.is_open()) accept();
}

SocketInput::SocketInput(io::Loop& loop, std::string path, Intake& intake, Driver& driver)
    : state_(std::make_shared<State>(loop, std::move(path), intake, driver)) {
  state_->owner = this;
  driver.add_input(intake.options().identity, *this);
}

SocketInput::~SocketInput() {
  state_->driver.remove_input(state_->intake.options().identity);
  stop();
  if (waits_for_room())
    LOG(warning, "{}: stopping while a stream is full; the lines that wait for room are not stored", state_->path);
  while (!state_->connections.empty()) state_->close(State::Ref(state_->connections.begin()->second));
  state_->owner = nullptr;
}

Status SocketInput::start() {
  State& s = *state_;
  boost::system::error_code error;
  const local::endpoint place(s.path);
  local::socket probe(s.acceptor.get_executor());
  probe.connect(place, error);
  if (!error) return Error{Code::exists, fmt::format("{}: somebody listens there already", s.path)};
  struct stat about{};
  if (lstat(s.path.c_str(), &about) == 0 && S_ISSOCK(about.st_mode)) unlink(s.path.c_str());
  s.acceptor.open(place.protocol(), error);
  if (!error) s.acceptor.bind(place, error);
  if (!error) s.acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (error) return Error{Code::io, fmt::format("listen on {}: {}", s.path, error.message())};
  // Whoever may write events may do so as this user or its group.
  if (chmod(s.path.c_str(), 0660) != 0) LOG(warning, "{}: cannot set its permissions", s.path);
  s.accept();
  return Ok{};
}

void SocketInput::stop() {
  State& s = *state_;
  if (!s.acceptor.is_open()) return;
  s.again.wake_at(never);
  unlink(s.path.c_str());
  // The senders that still wait for their turn may have written and closed already.
  io::raise_open_files_limit();
  boost::system::error_code error;
  s.acceptor.non_blocking(true, error);
  while (!error) {
    local::socket waiting = s.acceptor.accept(error);
    if (!error) s.adopt(std::move(waiting));
  }
  if (error != asio::error::would_block)
    LOG(warning, "{}: cannot accept all waiting senders ({}); their lines are not stored", s.path, error.message());
  s.acceptor.close(error);
  for (const auto& [number, c] : s.connections) s.end_reading(c);
}

bool SocketInput::waits_for_room() const {
  return std::ranges::any_of(state_->connections, [](const auto& entry) { return !entry.second->feed.idle(); });
}

bool SocketInput::idle() const {
  return std::ranges::all_of(state_->connections, [](const auto& entry) {
    State::Connection& c = *entry.second;
    return !c.reading && c.durable >= c.asked && !(c.writing && has_socket_event(c.socket, POLLOUT));
  });
}

void SocketInput::durable(std::uint64_t ticket) {
  const auto found = state_->connections.find(ticket >> ticket_bits);
  if (found == state_->connections.end()) return;
  const auto lines = ticket & ((std::uint64_t{1} << ticket_bits) - 1);
  found->second->durable = lines;
  const State::Ref connection = found->second;  // a copy: answering may close it
  state_->answer(connection, connection->feed.answer(lines));
}

void SocketInput::resume() {
  std::vector<State::Ref> all;
  for (const auto& [number, c] : state_->connections)
    if (!c->reading) all.push_back(c);
  for (const auto& c : all)
    if (state_->connections.contains(c->number)) state_->advance(c);
}

}  // namespace edgelog::agent
