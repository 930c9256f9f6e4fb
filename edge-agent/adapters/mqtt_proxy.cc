#include "edge-agent/adapters/mqtt_proxy.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/mqtt/io/mqtt_trouble.h"
#include "common/net/byte_link.h"
#include "edge-agent/adapters/window_guess.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t unsent_bytes_max = 256 << 10;  // to one side of a connection: then the other is not read
constexpr std::size_t commit_events = 16;            // so many clients or events do not wait for company
constexpr std::size_t gone_clients_max = 10'000;     // whose unacknowledged events are remembered
constexpr Duration sweep_period = seconds(5), greeting_patience = seconds(20), packet_patience = seconds(60);

}  // namespace

// Lives on after its connection, as long as there is something to store or to remember.
struct MqttProxy::Client {
  std::string id;
  InFlight in_flight;
  Connection* connection = nullptr;
  WindowGuess window;
  std::size_t counted_bytes = 0;  // in waiting_bytes_
  bool queued = false;            // in to_store_ or blocked_
};

struct MqttProxy::Connection {
  std::uint64_t number;
  std::string peer;
  ProxySession session;
  io::ByteLink device, server;
  ClientRef client = nullptr;  // once the server accepted it
  Buffer unused = {};          // from the device: an incomplete packet, or what the server must accept the client for
  Instant since = io::boottime_now(), waits_since = never;  // accepted; and when the last part of `unused` came
  std::size_t counted_bytes = 0;                            // in waiting_bytes_
  bool dialled = false, reached = false, device_gone = false, ended = false;

  std::string title() const {
    return session.client_id().empty() ? peer : fmt::format("{} (client \"{}\")", peer, session.client_id());
  }
};

MqttProxy::MqttProxy(io::Loop& loop, MqttProxyOptions options, Intake& intake, Driver& driver)
    : loop_(loop),
      options_(std::move(options)),
      name_(intake.options().input),
      address_(io::address_of(options_.server)),
      intake_(intake),
      driver_(driver),
      listener_(loop, [this](std::unique_ptr<io::Stream> stream,
                             const io::Listener::Hosts& hosts) { accept(std::move(stream), hosts.peer); }),
      sweeper_(loop, [this] { sweep(); }),
      probe_(loop) {
  driver_.add_input(name_, *this);
}

MqttProxy::~MqttProxy() {
  driver_.remove_input(name_);
  for (const auto& [number, connection] : connections_) connection->device.flush();
}

Status MqttProxy::start() {
  if (auto status = listener_.start(options_.host, options_.port); !status) return status;
  if (intake_.mapping().source.kind == SourceKind::ring) {
    io::MqttHandlers handlers;
    handlers.disconnected = [this](const std::string& reason) { say(reason); };
    handlers.message = [](const io::MqttMessage&) {};
    handlers.published = [](std::uint64_t, int) {};
    handlers.connected = [this] { say({}); };
    confirmer_ = std::make_unique<io::MqttClient>(loop_, options_.server, std::move(handlers));
    confirmer_->start();
  }
  LOG(info, "input {}: devices connect to port {}; all they say passes to {}", name_, port(), address_);
  sweeper_.wake_at(io::boottime_now() + sweep_period);
  return Ok{};
}

void MqttProxy::stop() {
  stopping_ = true;
  listener_.stop();
}

bool MqttProxy::idle() const {
  return to_store_.empty() && blocked_.empty() && rounds_.empty() &&
         std::all_of(connections_.begin(), connections_.end(),
                     [](const auto& entry) { return !entry.second->client || entry.second->client->in_flight.idle(); });
}

// ---- connections

void MqttProxy::accept(std::unique_ptr<io::Stream> stream, const std::string& peer) {
  if (connections_.size() >= options_.connections_max) {
    counts_.refused.add();
    std::uint64_t suppressed = 0;
    if (complaints_.pass(io::boottime_now(), suppressed))
      LOG(warning, "input {}: refused {}: there are {} connections already", name_, peer, connections_.size());
    return;
  }
  const std::uint64_t number = ++last_connection_;
  const auto with = [this, number](auto&& act) {
    return [this, number, act](auto&&... arguments) { return act(*this, *connections_.at(number), arguments...); };
  };
  ProxySessionOptions session{
      intake_.options().message_bytes_max, [this](std::string_view topic) { return intake_.wants(topic); },
      with([](MqttProxy& self, Connection& c, std::string_view id) { return self.admit(c, id); })};
  io::ByteLinkHandlers device, server;
  device.received = with([](MqttProxy& self, Connection& c, Bytes data) {
    self.device_sent(c, data);
    return data.size();
  });
  device.drained = with([](MqttProxy&, Connection& c) { c.server.read_on(); });
  device.closed = with([](MqttProxy& self, Connection& c, const std::string&) { self.device_closed(c); });
  server.opened = with([](MqttProxy&, Connection& c) { c.reached = true; });
  server.received = with([](MqttProxy& self, Connection& c, Bytes data) { return self.server_sent(c, data); });
  server.drained = with([](MqttProxy& self, Connection& c) { c.device_gone ? self.leave(c) : self.read_on(); });
  server.closed = with([](MqttProxy& self, Connection& c, const std::string&) { self.server_closed(c); });
  ended_.clear();
  const auto made = connections_.emplace(
      number,
      std::unique_ptr<Connection>(new Connection{
          number, peer, ProxySession(std::move(session)), {loop_, std::move(device)}, {loop_, std::move(server)}}));
  counts_.connections.set(static_cast<std::int64_t>(connections_.size()));
  made.first->second->device.adopt(std::move(stream));
}

// The server accepted a client. One with the same id that is still connected gives way (MQTT 5, 3.1.4): the server ends
// its connection too.
std::shared_ptr<InFlight> MqttProxy::admit(Connection& c, std::string_view id) {
  const auto known = clients_.find(id);
  c.client = known == clients_.end() ? std::make_shared<Client>() : known->second;
  if (c.client->connection != nullptr) end(*c.client->connection);
  c.client->id = id;
  c.client->connection = &c;
  if (!id.empty()) clients_.insert_or_assign(c.client->id, c.client);
  return {c.client, &c.client->in_flight};
}

void MqttProxy::device_sent(Connection& c, Bytes data) {
  if (stopping_ || c.ended) return;  // without an acknowledgement it is sent again
  const bool direct = c.unused.empty();
  if (!direct) append(c.unused, data);
  const Bytes all = direct ? data : Bytes(c.unused);
  const std::size_t used = c.session.from_device(all, out_);
  if (direct)
    c.unused.assign(data.begin() + static_cast<std::ptrdiff_t>(used), data.end());
  else
    c.unused.erase(c.unused.begin(), c.unused.begin() + static_cast<std::ptrdiff_t>(used));
  if (c.unused.empty()) Buffer().swap(c.unused);  // thousands of idle connections hold nothing
  c.waits_since = c.unused.empty() ? never : io::boottime_now();
  forward(c);
  if (c.ended) return;
  count(c);
  if (c.client) store_soon(c.client);
  look_after_memory(c);
  store();
}

std::size_t MqttProxy::server_sent(Connection& c, Bytes data) {
  if (c.ended) return data.size();
  const bool was_connected = c.session.connected(), was_answered = c.session.answered();
  const std::size_t used = c.session.from_server(data, out_);
  if (!was_answered && c.session.answered()) say({});
  forward(c);
  if (c.ended) return data.size();
  if (c.client) store_soon(c.client);
  store();
  if (c.device.unsent() > unsent_bytes_max) c.server.pause();
  if (!was_connected && c.session.connected()) {
    device_sent(c, {});
    if (!c.ended && c.device_gone) leave(c);
  }
  return used;
}

void MqttProxy::forward(Connection& c) {
  if (!out_.to_server.empty()) {
    if (!std::exchange(c.dialled, true)) c.server.dial({options_.server.host, options_.server.port});
    c.server.send(out_.to_server);
  }
  if (!out_.to_device.empty() && !c.device_gone) c.device.send(out_.to_device);
  out_.to_server.clear();
  out_.to_device.clear();
  if (!c.session.fault().empty()) fault(c, c.session.fault());
}

// What it sent before still goes to the server: a DISCONNECT above all, or its will would be published.
void MqttProxy::device_closed(Connection& c) {
  c.device_gone = true;
  c.since = io::boottime_now();
  leave(c);
}

void MqttProxy::leave(Connection& c) {
  c.server.flush();
  const bool waits_for_server = c.dialled && !c.session.connected() && !c.unused.empty();
  if (c.ended || waits_for_server || c.server.unsent() > 0) return;
  end(c);
}

void MqttProxy::server_closed(Connection& c) {
  if (c.session.answered()) return end(c);
  find_out_why();
  c.session.server_unavailable(out_);
  if (!c.device_gone) c.device.send(out_.to_device);
  out_.to_device.clear();
  c.reached ? fault(c, fmt::format("got no answer to its CONNECT from {}", address_)) : end(c);
}

void MqttProxy::find_out_why() {
  if (std::exchange(probing_, true)) return;
  probe_.start({options_.server.host, options_.server.port}, options_.server.tls, [this](const std::string& why) {
    probing_ = false;
    if (!why.empty()) say(io::not_connected(options_.server, why));
  });
}

void MqttProxy::fault(Connection& c, std::string_view what) {
  counts_.faults.add();
  std::uint64_t suppressed = 0;
  if (complaints_.pass(io::boottime_now(), suppressed))
    LOG(warning, "input {}: {} {}: connection closed", name_, c.title(), what);
  end(c);
}

void MqttProxy::end(Connection& c) {
  if (std::exchange(c.ended, true)) return;
  c.device.flush();
  c.device.close();
  c.server.close();
  if (const ClientRef client = std::exchange(c.client, nullptr)) {
    client->connection = nullptr;
    client->in_flight.disconnected();
    store_soon(client);
    if (client->in_flight.empty())
      forget(*client);
    else if (!client->id.empty())
      gone_.push_back(client->id);
    forget_some();
  }
  waiting_bytes_ -= std::exchange(c.counted_bytes, 0);
  paused_.erase(c.number);
  const auto found = connections_.find(c.number);
  ended_.push_back(std::move(found->second));
  connections_.erase(found);
  counts_.connections.set(static_cast<std::int64_t>(connections_.size()));
}

// Once the server accepts no more or has not answered for long, and for who is silent in the middle of a packet.
void MqttProxy::sweep() {
  ended_.clear();
  const Instant now = io::boottime_now();
  std::vector<Connection*> all;
  for (const auto& [number, connection] : connections_) all.push_back(connection.get());
  for (Connection* c : all) {
    if (c->ended) continue;  // with another one
    if (c->device_gone && now - c->since > greeting_patience)
      end(*c);
    else if (!c->session.started() && now - c->since > greeting_patience)
      fault(*c, fmt::format("sent no CONNECT within {} s", to_millis(greeting_patience) / 1000));
    else if (!c->session.connected() && now - c->since > packet_patience)
      fault(*c, fmt::format("got no answer to its CONNECT from {}", address_));
    else if (c->session.connected() && now - c->waits_since > packet_patience && !paused_.contains(c->number))
      fault(*c, "stopped in the middle of a packet");
  }
  sweeper_.wake_at(now + sweep_period);
}

void MqttProxy::say(const std::string& trouble) {
  if (trouble != trouble_ && !trouble.empty()) LOG(warning, "input {}: {}; devices wait", name_, trouble);
  trouble_ = trouble;
}

// ---- memory

void MqttProxy::count(Connection& c) {
  waiting_bytes_ += c.unused.size();
  waiting_bytes_ -= std::exchange(c.counted_bytes, c.unused.size());
  counts_.waiting_bytes.set(static_cast<std::int64_t>(waiting_bytes_));
}

void MqttProxy::count(Client& client) {
  waiting_bytes_ += client.in_flight.bytes();
  waiting_bytes_ -= std::exchange(client.counted_bytes, client.in_flight.bytes());
  counts_.waiting_bytes.set(static_cast<std::int64_t>(waiting_bytes_));
}

// A device is read as long as there is room for what it sends. One whose packet is not complete must go on, or its
// memory would never be free again; where there is none left, it has to begin again later.
void MqttProxy::look_after_memory(Connection& c) {
  const std::size_t waiting = c.client ? c.client->in_flight.bytes() : 0;
  const bool full =
      waiting > options_.device_bytes_max || (waiting > 0 && waiting_bytes_ > options_.memory_bytes_max) ||
      c.server.unsent() > unsent_bytes_max || (!c.session.connected() && c.unused.size() > c.session.packet_part_max());
  if (full && paused_.insert(c.number).second) c.device.pause();
  if (!full && paused_.erase(c.number) > 0) c.device.read_on();
  if (!full && c.unused.size() > unsent_bytes_max && waiting_bytes_ > options_.memory_bytes_max / 4 * 5)
    fault(c, "sends a large message while there is no memory for it");
}

void MqttProxy::read_on() {
  const std::vector<std::uint64_t> paused(paused_.begin(), paused_.end());
  for (const std::uint64_t number : paused)
    if (const auto found = connections_.find(number); found != connections_.end()) look_after_memory(*found->second);
}

// ---- events

void MqttProxy::store_soon(const ClientRef& client) {
  count(*client);
  if (client->queued || client->in_flight.next() == nullptr) return;
  client->queued = true;
  to_store_.push_back(client);
}

void MqttProxy::store() {
  if (to_store_.empty()) return;
  bool taken = false, hurry = false;
  std::deque<ClientRef> clients;
  std::swap(clients, to_store_);
  for (const ClientRef& client : clients) {
    client->queued = false;
    taken = store(client) || taken;
    hurry = hurry || client->window.is_full(client->in_flight.unacknowledged());
  }
  if (taken) {
    // After all that has come: what a window had left would wait for a commit of its own.
    driver_.settle();
    if (hurry || taken_events_ >= commit_events) driver_.hurry();
    driver_.when_durable(*this, ++round_);
  }
  read_on();
}

// True if anything was taken; it belongs to the next round.
bool MqttProxy::store(const ClientRef& client) {
  bool taken = false;
  while (const InFlight::Event* event = client->in_flight.next()) {
    if (intake_.deliver(event->topic, event->payload, false) == Outcome::blocked) {
      client->queued = true;
      blocked_.push_back(client);
      break;
    }
    client->in_flight.taken(round_ + 1);
    ++taken_events_;
    client->window.received(io::boottime_now(), client->in_flight.unacknowledged());
    taken = true;
  }
  count(*client);
  if (taken) rounds_.emplace_back(round_ + 1, client);
  return taken;
}

void MqttProxy::resume() {
  if (blocked_.empty()) return;
  to_store_.insert(to_store_.end(), blocked_.begin(), blocked_.end());
  blocked_.clear();
  store();
}

void MqttProxy::durable(std::uint64_t round) {
  while (!rounds_.empty() && rounds_.front().first <= round) {
    const ClientRef client = std::move(rounds_.front().second);
    rounds_.pop_front();
    const std::size_t before = client->in_flight.unacknowledged();
    Connection* const connection = client->connection;
    client->in_flight.durable(round, connection ? connection->session.acknowledgements(out_) : out_.to_device);
    taken_events_ -= before - client->in_flight.unacknowledged();
    if (client->in_flight.unacknowledged() == 0) client->window.acknowledged_all(io::boottime_now(), before);
    if (connection != nullptr)
      connection->device.send(out_.to_device);
    else if (client->in_flight.empty())
      forget(*client);
    out_.to_device.clear();
  }
}

// A confirmation that finds no way is given again when the device repeats itself.
void MqttProxy::confirm(std::string_view device, std::string_view incarnation, std::int64_t through) {
  const std::string topic(intake_.confirm_topic(device));
  if (topic.empty() || !confirmer_ || !confirmer_->connected()) return;
  const auto published = confirmer_->publish(topic, as_bytes(confirmation(incarnation, through)));
  if (!published) LOG(debug, "input {}: no confirmation to {}: {}", name_, device, published.error().what);
}

// ---- clients that are gone

void MqttProxy::forget(const Client& client) {
  const auto known = clients_.find(client.id);
  if (known != clients_.end() && known->second.get() == &client) clients_.erase(known);
}

// The longest gone goes first; what it sends again may then become a second event.
void MqttProxy::forget_some() {
  for (std::size_t left = gone_.size(); left > gone_clients_max; --left) {
    const std::string id = std::move(gone_.front());
    gone_.pop_front();
    const auto known = clients_.find(id);
    if (known == clients_.end() || known->second->connection != nullptr) continue;
    if (known->second->in_flight.idle())
      clients_.erase(known);
    else
      gone_.push_back(id);  // its events are still to be stored
  }
}

}  // namespace edgelog::agent
