#include "common/net/tcp_server.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/net/connection.h"
#include "common/net/listener.h"

namespace edgelog::io {

namespace {
constexpr std::size_t scratch_bytes = 64 << 10;
constexpr std::size_t pooled_bytes_max = 8 << 20;
constexpr Duration sweep_period = seconds(5);
constexpr Duration refusals_interval = seconds(10);  // between log lines about them
constexpr int strangers_per_turn = 4;                // a TLS handshake takes a millisecond or two

}  // namespace

struct TcpServer::State final : ConnectionHost, std::enable_shared_from_this<State> {
  State(Loop& on, Service& served, TcpServerOptions with)
      : loop(on),
        service_(served),
        options_(std::move(with)),
        scratch_(scratch_bytes),
        strangers(options_.strangers),
        sweep(on, [this] { check_idle(); }),
        login_alarm(on, [this] { close_overdue(); }) {
    for (const Entrance& entrance : options_.entrances) {
      const auto accepted = [this, index = ports.size()](std::unique_ptr<Stream> stream, const Listener::Hosts& hosts) {
        take(std::move(stream), {hosts, index});
      };
      ports.push_back(std::make_unique<Port>(on, accepted, entrance.tls));
    }
  }

  struct Port {
    Port(Loop& on, Listener::Accepted accepted, std::shared_ptr<TlsContext> tls)
        : listener(on, std::move(accepted), std::move(tls)) {}
    Listener listener;
    Gauge connections;
  };
  struct Origin {
    Listener::Hosts hosts;
    std::size_t entrance = 0;
  };

  const TcpServerOptions& options() const override { return options_; }
  TcpServerMetrics& metrics() override { return metrics_; }
  Service& service() override { return service_; }
  MutableBytes scratch() override { return scratch_; }
  BufferPool& buffers() override { return buffers_; }
  bool stopping() const override { return stopping_; }
  Instant now() const override { return boottime_now(); }

  void flush_soon(ConnectionId id) override {
    dirty.push_back(id);
    if (dirty.size() > 1) return;
    loop.post([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->flush_dirty();
    });
  }
  void flush_dirty() {
    std::vector<ConnectionId> ids;
    ids.swap(dirty);
    for (const ConnectionId id : ids) {
      if (const auto connection = find(id)) connection->flush();
    }
  }

  void next_turn_soon(ConnectionId id) override {
    loop.post([weak = std::weak_ptr(find(id))] {
      if (const auto connection = weak.lock()) connection->next_turn();
    });
  }

  void forget(ConnectionId id) override {
    const auto at = connections.find(id);
    if (at == connections.end()) return;
    loop.post([dropped = at->second] {});  // it may still be on the stack
    connections.erase(at);
    Gauge& at_port = ports[origins.at(id).entrance]->connections;
    at_port.set(at_port.value() - 1);
    origins.erase(id);
    strangers.remove(id);
    metrics_.connections.set(static_cast<std::int64_t>(connections.size()));
  }

  void read_soon(ConnectionId id) override {
    unread.push_back(id);
    if (unread.size() == 1) read_strangers_later();
  }
  void read_strangers_later() {
    loop.post([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->read_strangers();
    });
  }
  void read_strangers() {
    for (int count = 0; count < strangers_per_turn && !unread.empty(); ++count) {
      if (const auto connection = find(unread.front())) connection->read();
      unread.pop_front();
    }
    if (!unread.empty()) read_strangers_later();
  }

  void admitted(ConnectionId id) override { strangers.remove(id); }
  void turned_away(ConnectionId id, const std::string& why) override {
    metrics_.turned_away.add();
    std::uint64_t suppressed = 0;
    if (!complaints.pass(now(), suppressed)) return;
    const Origin& origin = origins.at(id);
    LOG(warning, "port {}: closing the connection from {}: {}{}", ports[origin.entrance]->listener.port(),
        origin.hosts.peer, why, suppressed > 0 ? fmt::format(" ({} more were not logged)", suppressed) : "");
  }
  void close_overdue() {
    while (const auto id = strangers.overdue(now())) find(*id)->turn_away("it did not log in in time");
    login_alarm.wake_at(strangers.deadline());
  }

  bool reserve(ConnectionId id, std::size_t bytes) override {
    // One frame always goes when nothing else is held, or a frame above the limit would never be sent.
    if (memory > 0 && memory + bytes > options_.memory_bytes_max) {
      waiting.push_back(id);
      return false;
    }
    add_memory(bytes);
    return true;
  }
  void add_memory(std::size_t bytes) override {
    memory += bytes;
    count_memory();
  }
  void count_beginnings(std::size_t before, std::size_t after) override {
    ASSERT(before <= beginnings);
    beginnings += after;
    beginnings -= before;
    count_memory();
  }
  bool too_much() const { return memory + beginnings > options_.memory_bytes_max + options_.memory_bytes_max / 4; }
  void count_memory() {
    metrics_.memory_bytes.set(static_cast<std::int64_t>(memory + beginnings));
    if (shedding || !too_much()) return;
    shedding = true;
    loop.post([weak = weak_from_this()] {  // behind what may be on its way out; and the caller may be the one
      if (const auto self = weak.lock()) self->shed();
    });
  }
  // Who has held memory for longest goes, until there is room: a slow reader, a frame that does not end.
  void shed() {
    shedding = false;
    while (too_much()) {
      std::shared_ptr<Connection> longest;
      for (const auto& [id, connection] : connections) {
        const auto since = connection->burden_since();
        if (since && (!longest || *since < *longest->burden_since())) longest = connection;
      }
      if (!longest) return;
      metrics_.shed.add();
      longest->close();
    }
  }
  void release(std::size_t bytes) override {
    if (bytes == 0) return;
    ASSERT(bytes <= memory);
    memory -= bytes;
    count_memory();
    if (waiting.empty() || resuming) return;
    resuming = true;
    loop.post([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->resume_waiting();
    });
  }
  void resume_waiting() {
    resuming = false;
    std::deque<ConnectionId> ids;
    ids.swap(waiting);
    for (const ConnectionId id : ids) {
      if (const auto connection = find(id)) connection->resume();
    }
  }

  std::shared_ptr<Connection> find(ConnectionId id) const {
    const auto at = connections.find(id);
    return at == connections.end() ? nullptr : at->second;
  }

  void take(std::unique_ptr<Stream> stream, const Origin& origin) {
    metrics_.accepted.add();
    const bool spare = options_.connections_spare > 0 && connections.size() >= options_.connections_max;
    const Admission admission = spare ? Admission::by_service : options_.entrances[origin.entrance].admission;
    const std::size_t places = options_.connections_max + options_.connections_spare;
    const bool full = connections.size() >= places;
    if (full || admission != Admission::at_once)
      if (const auto id = strangers.to_evict(origin.hosts.peer, full))
        find(*id)->turn_away("too many connections wait to log in");
    if (connections.size() >= places) {
      metrics_.refused.add();
      if (now() >= tell_refused_at) {
        tell_refused_at = now() + refusals_interval;
        LOG(warning, "refusing connections: {} are open, which is the limit (connections_max); {} refused so far",
            connections.size(), metrics_.refused.value());
      }
      return;  // closes it
    }
    const ConnectionId id{next_id++};
    origins[id] = origin;
    Gauge& at_port = ports[origin.entrance]->connections;
    at_port.set(at_port.value() + 1);
    if (admission != Admission::at_once) {
      strangers.add(id, origin.hosts.peer, now());
      login_alarm.wake_at(strangers.deadline());
    }
    const auto connection = std::make_shared<Connection>(*this, id, std::move(stream), admission);
    connections.emplace(id, connection);
    metrics_.connections.set(static_cast<std::int64_t>(connections.size()));
    service_.opened(id, origin.hosts.peer);
    connection->start();
    if (!sweeping) {
      sweeping = true;
      sweep.wake_at(now() + std::min(sweep_period, options_.frame_grace));
    }
  }

  void check_idle() {
    const Instant at = now();
    for (const auto& connection : all()) {
      if (!waiting.empty() && connection->dawdles(at)) {
        metrics_.shed.add();
        connection->close();
      }
      connection->check_idle(at);
    }
    sweeping = !connections.empty();  // a server without clients does not wake up
    if (sweeping) sweep.wake_at(at + std::min(sweep_period, options_.frame_grace));
  }

  std::vector<std::shared_ptr<Connection>> all() const {
    std::vector<std::shared_ptr<Connection>> list;
    list.reserve(connections.size());
    for (const auto& [id, connection] : connections) list.push_back(connection);
    return list;
  }

  Loop& loop;
  Service& service_;
  const TcpServerOptions options_;
  std::vector<std::unique_ptr<Port>> ports;  // one for each entrance
  Buffer scratch_;
  BufferPool buffers_{pooled_bytes_max};
  TcpServerMetrics metrics_;
  std::map<ConnectionId, std::shared_ptr<Connection>> connections;
  std::map<ConnectionId, Origin> origins;
  Strangers strangers;
  std::deque<ConnectionId> unread;  // strangers that have sent something
  std::vector<ConnectionId> dirty;
  std::deque<ConnectionId> waiting;
  std::size_t memory = 0, beginnings = 0;
  std::uint64_t next_id = 1;
  bool stopping_ = false, resuming = false, sweeping = false, shedding = false;
  Alarm sweep, login_alarm;
  log::RateLimit complaints{5, refusals_interval};
  Instant tell_refused_at{};
};

TcpServer::TcpServer(Loop& loop, Service& service, TcpServerOptions options)
    : state_(std::make_shared<State>(loop, service, std::move(options))) {}

TcpServer::~TcpServer() {
  stop_accepting();
  close_all();
}

Status TcpServer::start() {
  for (std::size_t index = 0; index < state_->ports.size(); ++index) {
    const Entrance& entrance = state_->options_.entrances[index];
    TRY(state_->ports[index]->listener.start(entrance.host, entrance.port));
  }
  return Ok{};
}

std::uint16_t TcpServer::port(std::size_t entrance) const { return state_->ports[entrance]->listener.port(); }

std::size_t TcpServer::entrance_of(ConnectionId connection) const { return state_->origins.at(connection).entrance; }

void TcpServer::stop_accepting() {
  state_->stopping_ = true;
  for (const auto& each : state_->ports) each->listener.stop();
}

bool TcpServer::quiet() const {
  return std::all_of(state_->connections.begin(), state_->connections.end(),
                     [](const auto& entry) { return entry.second->quiet(); });
}

void TcpServer::close_all() {
  for (const auto& connection : state_->all()) connection->close();
}

void TcpServer::pause(ConnectionId connection, bool paused) {
  const auto found = state_->find(connection);
  if (!found) return;
  found->set_paused(paused);
  if (!paused) state_->flush_soon(connection);  // which resumes it
}

void TcpServer::respond(ConnectionId connection, Ticket request, Reply reply) {
  if (const auto found = state_->find(connection)) found->respond(request, std::move(reply));
}

void TcpServer::no_response(ConnectionId connection, Ticket request) {
  if (const auto found = state_->find(connection)) found->respond(request, std::nullopt);
}

void TcpServer::close(ConnectionId connection) {
  if (const auto found = state_->find(connection)) found->close();
}

std::size_t TcpServer::room() const {
  const std::size_t max = state_->options_.memory_bytes_max;
  return state_->memory < max ? max - state_->memory : 0;
}

std::string TcpServer::local_host(ConnectionId connection) const {
  const auto found = state_->origins.find(connection);
  return found != state_->origins.end() ? found->second.hosts.local : std::string();
}

void TcpServer::admit(ConnectionId connection) {
  if (const auto found = state_->find(connection)) found->admit();
}

void TcpServer::close_when_answered(ConnectionId connection) {
  if (const auto found = state_->find(connection)) found->close_when_answered();
}

std::string TcpServer::certificate_subject(ConnectionId connection) const {
  const auto found = state_->find(connection);
  return found ? found->peer_subject() : std::string();
}

const Gauge& TcpServer::connections_at(std::size_t entrance) const { return state_->ports[entrance]->connections; }

const TcpServerMetrics& TcpServer::metrics() const { return state_->metrics_; }

}  // namespace edgelog::io
