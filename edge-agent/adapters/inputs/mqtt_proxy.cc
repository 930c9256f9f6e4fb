#include "edge-agent/adapters/inputs/mqtt_proxy.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/mqtt/io/mqtt_errors.h"
#include "common/net/byte_link.h"
#include "common/net/delivery_limit.h"
#include "edge-agent/adapters/inputs/login_gate.h"
#include "edge-agent/adapters/inputs/own_server.h"
#include "edge-agent/proxy/proxy_session.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t proxy_unsent_max = 256 << 10;  // to one side of a connection: then the other is not read
constexpr std::size_t proxy_stalled_max = 4 << 10;   // of packets that wait for the server: likewise
constexpr std::size_t proxy_strangers_max = 1024;    // connections that have not logged in at an OwnServer
constexpr Duration proxy_tend_period = seconds(2);
constexpr Duration proxy_reading_time = seconds(2);  // that a stop gives a device for its last acknowledgement

// Everything by which a server may recognise a client. Only the same login may replace a connection unchecked.
std::string login_of(const mqtt::Connect& hello) {
  const std::string_view user = hello.user.value_or(""), password = as_text(hello.password.value_or(Bytes{}));
  return fmt::format("{} {} {} {}{}{}{}", hello.client_id.size(), user.size(), password.size(), hello.client_id, user,
                     password, as_text(hello.properties.others));
}

// Of a client whose login has been checked.
std::string session_of(const mqtt::Connect& hello) {
  return fmt::format("{} {}{}", hello.client_id.size(), hello.client_id, hello.user.value_or(""));
}

void write_now(io::ByteLink& link, Bytes bytes) {
  if (bytes.empty()) return;
  link.send(bytes);
  link.flush();
}

}  // namespace

struct MqttProxy::Connection {
  Connection(MqttProxy& owner, std::string from)
      : proxy(owner), number(++owner.last_connection_), peer(std::move(from)) {}

  ProxySessionOptions session_options() {
    return {proxy.intake_.options().message_bytes_max,
            [this](std::string_view topic) { return proxy.intake_.wants(topic); },
            [this](std::string_view id) { return proxy.admit(*this, id); },
            [this](std::string_view topic, std::uint8_t reason) {
              proxy.counts_.denied.add();
              proxy.complain(title(), fmt::format("published to {:.128}, which the server refused (reason {:#x}): not "
                                                  "stored; check its access list and limits",
                                                  topic, reason));
            }};
  }

  io::ByteLinkHandlers device_handlers() {
    io::ByteLinkHandlers out;
    out.received = [this](Bytes data) {
      session.from_device(io::boottime_now(), proxy.stopping_ ? Bytes{} : data);  // unacknowledged, it is resent
      if (proxy.own_ && !client) proxy.own_->limit_memory(number);
      if (waits_for_server()) device.pause();
      proxy.mark(number);
      return data.size();
    };
    out.drained = [this] {
      if (server.paused()) proxy.mark(number);
    };
    out.closed = [this](const std::string& why) {
      // OpenSSL 3 answers the end of a stream without close_notify with an alert.
      if (why.starts_with(not_encrypted) && !proxy.leaving_)
        proxy.fault(*this, fmt::format("has {} (this port takes TLS only)", why));
      device_stream = nullptr;
      session.device_closed();
      proxy.mark(number);
    };
    return out;
  }

  io::ByteLinkHandlers server_handlers() {
    io::ByteLinkHandlers out;
    out.opened = [this] { reached = true; };
    out.received = [this](Bytes data) {
      proxy.mark(number);
      return session.from_server(io::boottime_now(), data);
    };
    out.drained = [this] {
      if (device.paused()) proxy.mark(number);
    };
    out.closed = [this](const std::string&) { proxy.server_closed(*this); };
    return out;
  }

  bool waits_for_server() const {
    // Without a server, what has to be bounded is the answers that the device does not read.
    const std::size_t unsent = proxy.own_ ? proxy.own_->held_bytes(number) + device.unsent() : server.unsent();
    const bool stalled = session.waits_for_server() || session.phase() == ProxySession::Phase::introduced;
    return (stalled && session.input_bytes() > proxy_stalled_max) || unsent > proxy_unsent_max;
  }
  void close_device() {
    if (std::exchange(taken_over, false) && session.hello().version() == mqtt::Version::v5) {  // MQTT 5, 3.1.4
      Buffer goodbye;
      encode(mqtt::Disconnect{{}, mqtt::reason::session_taken_over, {}}, mqtt::Version::v5, goodbye);
      write_now(device, goodbye);
    }
    device_stream = nullptr;
    device.close();
  }
  std::string title() const {
    const std::string_view id = session.hello().client_id;
    return id.empty() ? peer : fmt::format("{} (client \"{:.128}\")", peer, id);
  }

  MqttProxy& proxy;
  const std::uint64_t number;
  const std::string peer;
  ProxySession session{session_options(), io::boottime_now()};
  io::ByteLink device{proxy.loop_, device_handlers(), {.reads_to_end = true}};
  io::ByteLink server{
      proxy.loop_, server_handlers(), {.tls = proxy.server_tls_, .reads_to_end = true, .quick_ack = true}};
  io::Alarm alarm{proxy.loop_, [this] {
                    alarm_at = never;
                    proxy.mark(number);
                  }};
  Instant alarm_at = never, reads_until{};
  io::Stream* device_stream = nullptr;           // while `device` has it
  ProxyStore::ClientRef client;                  // once the server accepted it
  std::string login;                             // in newest_
  std::uint64_t predecessor = 0, successor = 0;  // connections with the same login
  std::size_t counted_bytes = 0;                 // in input_bytes_
  bool reached = false;                          // the server
  bool taken_over = false;                       // and no server tells the device so
  bool waits_for_log = false;
};

MqttProxy::MqttProxy(io::Loop& loop, MqttProxyOptions options, Intake& intake, Driver& driver)
    : loop_(loop),
      options_(std::move(options)),
      name_(intake.options().input),
      address_(io::address_of(options_.server)),
      intake_(intake),
      driver_(driver),
      store_(options_.store, intake, driver, *this),
      tls_(io::make_tls(options_.tls, io::TlsSide::server)),
      server_tls_(io::make_tls(options_.server.tls)),
      listener_(
          loop,
          [this](std::unique_ptr<io::Stream> stream, const io::Listener::Hosts& hosts) {
            gate_ ? gate_->screen(std::move(stream), hosts) : accept(std::move(stream), hosts.peer);
          },
          tls_),
      tender_(loop, [this] { tend(); }),
      probe_(loop) {
  driver_.add_input(intake.options().identity, *this);
  if (options_.checks_logins)
    gate_ = std::make_unique<LoginGate>(
        loop, Address{options_.server.host, options_.server.port}, server_tls_,
        [this](std::unique_ptr<io::Stream> stream, const auto& hosts) { accept(std::move(stream), hosts.peer); });
  if (options_.users_file.empty()) return;
  const OwnServerOptions own{options_.users_file, std::min(proxy_strangers_max, options_.connections_max / 2)};
  const auto limit = [this](std::uint64_t connection, Duration longest) {
    if (io::Stream* const stream = connections_.at(connection)->device_stream) io::limit_delivery(*stream, longest);
  };
  own_ = std::make_unique<OwnServer>(
      own,
      OwnServer::Ports{loop, intake, driver, store_, [this](std::uint64_t connection) { mark(connection); }, limit});
}

MqttProxy::~MqttProxy() {
  driver_.remove_input(intake_.options().identity);
  for (const auto& [number, c] : connections_) {
    c->device.send(c->session.take_for_device());
    c->device.flush();
  }
}

void MqttProxy::restore(const InputRows& rows) {
  store_.restore(rows);
  if (own_) own_->restore(rows);
}

Status MqttProxy::start() {
  if (own_) TRY(own_->start());
  TRY(listener_.start(options_.host, options_.port));
  if (own_) {
    LOG(info, "input {}: devices connect to port {}{}, with a login from {}", name_, port(), tls_ ? " with TLS" : "",
        options_.users_file);
    tend();
    return Ok{};
  }
  if (intake_.mapping().source.kind == SourceKind::ring) {
    io::MqttHandlers handlers;
    handlers.disconnected = [this](const std::string& reason) { say(reason); };
    handlers.connected = [this] { say({}); };
    confirmer_ = std::make_unique<io::MqttClient>(loop_, options_.server, std::move(handlers));
    confirmer_->start();
  }
  LOG(info, "input {}: devices connect to port {}{}; all they say passes to {}", name_, port(), tls_ ? " with TLS" : "",
      address_);
  probe_server();
  tend();
  return Ok{};
}

void MqttProxy::stop() {
  stopping_ = true;
  listener_.stop();
  if (gate_) gate_->stop();
}

bool MqttProxy::idle() const {
  return store_.idle() && std::all_of(connections_.begin(), connections_.end(), [](const auto& entry) {
           const Connection& c = *entry.second;
           return !c.client || (c.client->in_flight.idle() && !c.session.waits_for_server());
         });
}

void MqttProxy::leave() {
  work();
  store_.save_pubacks();
  leaving_ = leaving_ || idle();
  if (!leaving_) return;
  for (const auto& [number, c] : connections_) {
    c->server.pause();
    write_now(c->device, c->session.take_for_device());
    if (c->device.unsent() == 0) c->device.end_writing();
    c->device.read_on();
  }
}

bool MqttProxy::has_left() const {
  return leaving_ && std::ranges::all_of(connections_, [now = io::boottime_now()](const auto& entry) {
           return entry.second->session.device_gone() || now >= entry.second->reads_until;
         });
}

// ---- connecting

void MqttProxy::accept(std::unique_ptr<io::Stream> stream, const std::string& peer) {
  if (connections_.size() >= options_.connections_max) {
    counts_.refused.add();
    return complain(peer, fmt::format("was refused: there are {} connections already", connections_.size()));
  }
  auto made = std::make_unique<Connection>(*this, peer);
  if (own_) own_->opened(made->number, peer, made->session);
  made->device_stream = stream.get();
  made->device.adopt(std::move(stream));
  mark(last_connection_);
  connections_.emplace(last_connection_, std::move(made));
}

// The server would close the client's previous connection, and with it the verdicts that are still due.
void MqttProxy::connect_in_turn(Connection& c) {
  const mqtt::Connect& hello = c.session.hello();
  if (c.login.empty() && !hello.client_id.empty()) {
    c.login = own_ ? session_of(hello) : login_of(hello);
    c.predecessor = std::exchange(newest_[c.login], c.number);
    if (c.predecessor != 0) {
      Connection& previous = *connections_.at(c.predecessor);
      previous.session.replace(hello.clean_start);
      previous.successor = c.number;
      previous.taken_over =
          own_ && previous.session.phase() == ProxySession::Phase::connected && !previous.session.device_gone();
      if (previous.taken_over) own_->note({.earlier = previous.number, .later = c.number});
      mark(previous.number);
    }
  }
  if (c.predecessor == 0) own_ ? own_->connect(c.number) : dial(c, options_.check_access);
}

void MqttProxy::dial(Connection& c, bool ask) {
  c.reached = false;
  c.server.dial({options_.server.host, options_.server.port});
  c.session.connect(ask);
}

// The server accepted a client, and ends its previous connection (MQTT 5, 3.1.4).
std::shared_ptr<InFlight> MqttProxy::admit(Connection& c, std::string_view id) {
  const auto& user = c.session.hello().user;
  const ProxyClient::Name name(user.value_or(""), id);
  if (const std::uint64_t previous = store_.find(name)->connection) end(*connections_.at(previous));
  c.client = store_.find(name);
  c.client->connection = c.number;
  c.client->overdue = false;
  c.client->host = c.peer;
  if (own_) return {c.client, &c.client->in_flight};
  say({});
  if (c.session.server_version() == mqtt::Version::v5)
    server_spoke_5_ = true;
  else if (options_.check_access && !std::exchange(warned_of_version_, true))
    LOG(warning, "input {}: {} does not speak MQTT 5, so events that its access list refuses are stored too", name_,
        address_);
  const bool identified = user || !options_.tls.ca_file.empty() || c.peer == "::1" || c.peer.starts_with("127.");
  if (!identified && !std::exchange(warned_of_stranger_, true))
    LOG(warning,
        "input {}: {} accepted {} without a user name: anyone who reaches port {} can do the same. Require users there "
        "(Mosquitto: allow_anonymous false, password_file)",
        name_, address_, c.title(), port());
  return {c.client, &c.client->in_flight};
}

void MqttProxy::server_closed(Connection& c) {
  mark(c.number);
  if (c.session.phase() == ProxySession::Phase::connecting) {
    // Some servers of MQTT 3.1.1 answer a CONNECT of MQTT 5 by closing the connection.
    if (c.session.version_refused() || (c.reached && c.session.translates() && !server_spoke_5_)) return dial(c, false);
    if (c.reached) fault(c, fmt::format("got no answer to its CONNECT from {}", address_));
    probe_server();
  }
  if (!own_ && c.session.phase() == ProxySession::Phase::connected) counts_.cut_off.add();
  c.session.server_closed();
}

// ---- a turn

void MqttProxy::mark(std::uint64_t connection) {
  marked_.insert(connection);
  work_soon();
}

void MqttProxy::work_soon() {
  if (work_posted_) return;
  work_posted_ = std::make_shared<bool>();
  loop_.post([this, posted = std::weak_ptr(work_posted_)] {
    if (!posted.expired()) work();
  });
}

void MqttProxy::work() {
  work_posted_.reset();
  if (leaving_) return;  // A device that closes now must not cause its will.
  const auto marked = std::exchange(marked_, {});
  const auto each = [&](void (MqttProxy::*step)(Connection&)) {
    for (const std::uint64_t number : marked)
      if (const auto found = connections_.find(number); found != connections_.end()) (this->*step)(*found->second);
  };
  each(&MqttProxy::serve);
  store_.store();
  each(&MqttProxy::regulate);
  counts_.connections.set(static_cast<std::int64_t>(connections_.size()));
  counts_.waiting_bytes.set(static_cast<std::int64_t>(input_bytes_ + store_.bytes()));
}

void MqttProxy::serve(Connection& c) {
  using Phase = ProxySession::Phase;
  const Instant now = io::boottime_now();
  if (c.waits_for_log) c.session.from_device(now, {});  // its silence is our doing
  c.session.advance(now);
  if (c.session.phase() == Phase::introduced && (!own_ || own_->has_logged_in(c.number))) connect_in_turn(c);
  if (c.session.phase() == Phase::connecting && c.session.version_refused()) dial(c, false);
  if (own_)
    own_->exchange(c.number, now, c.device.unsent() > proxy_unsent_max);
  else
    write_now(c.server, c.session.take_for_server());
  if (const std::string why = c.session.take_fault(); !why.empty()) fault(c, why);
  write_now(c.device, c.session.take_for_device());
  if (c.session.phase() == Phase::closed) return end(c);
  if (c.session.phase() == Phase::closing) c.server.close();
  if (c.session.device_gone()) c.close_device();
  if (c.session.drained()) release_successor(c);
  if (c.client) store_.changed(c.client);
  c.alarm_at = std::min(c.alarm_at, c.session.deadline());  // an early alarm costs less than moving it for each packet
  c.alarm.wake_at(c.alarm_at);
}

// Each side is read while there is room for what it sends.
void MqttProxy::regulate(Connection& c) {
  input_bytes_ += c.session.input_bytes();
  input_bytes_ -= std::exchange(c.counted_bytes, c.session.input_bytes());
  // Pausing it would not free the memory of an incomplete packet.
  if (c.counted_bytes > proxy_unsent_max && input_bytes_ > options_.store.memory_bytes_max) {
    fault(c, "sends a large message while there is no memory for it");
    return end(c);
  }
  const auto pressure = c.client ? store_.pressure(*c.client) : ProxyStore::Pressure::none;
  c.waits_for_log = pressure == ProxyStore::Pressure::pause;
  c.session.defer_events(pressure == ProxyStore::Pressure::defer);
  if (pressure != ProxyStore::Pressure::none)
    held_.insert(c.number);
  else if (held_.erase(c.number) > 0)
    mark(c.number);
  const auto pause_if = [](io::ByteLink& link, bool full) {
    if (full != link.paused()) full ? link.pause() : link.read_on();
  };
  pause_if(c.device, c.waits_for_log || c.waits_for_server());
  pause_if(c.server, c.device.unsent() > proxy_unsent_max);
  // A replaced connection that is not read any more would keep its successor waiting.
  if (c.successor != 0 && c.server.paused()) c.session.device_closed(), mark(c.number);
}

void MqttProxy::release_successor(Connection& c) {
  const auto next = connections_.find(std::exchange(c.successor, 0));
  if (next == connections_.end()) return;
  next->second->predecessor = 0;
  mark(next->first);
}

void MqttProxy::end(Connection& c) {
  const std::uint64_t number = c.number;
  c.device.send(c.session.take_for_device());
  c.device.flush();
  c.close_device();
  release_successor(c);
  if (c.client) store_.disconnected(c.client);
  if (c.session.has_missed_will()) counts_.missed_wills.add();
  if (own_) own_->closed(number);
  if (const auto newest = newest_.find(c.login); newest != newest_.end() && newest->second == number)
    newest_.erase(newest);
  input_bytes_ -= c.counted_bytes;
  held_.erase(number);
  connections_.erase(number);
  work_soon();
}

// ---- the log

void MqttProxy::resume() {
  if (store_.idle() && held_.empty()) return;
  store_.resume();
  marked_.insert(held_.begin(), held_.end());
  work_soon();
}

void MqttProxy::durable(std::uint64_t round) {
  store_.durable(round, [this](std::uint64_t number, Bytes acks) {
    Connection& c = *connections_.at(number);
    c.session.acknowledge(acks);
    c.reads_until = io::boottime_now() + proxy_reading_time;
    mark(number);
  });
  if (own_) own_->durable(round);
}

// A confirmation that finds no way is given again when the device repeats itself.
void MqttProxy::confirm(std::string_view device, std::string_view incarnation, std::int64_t through) {
  const std::string topic(intake_.confirm_topic(device));
  if (!topic.empty() && own_) return own_->publish(topic, as_bytes(confirmation(incarnation, through)));
  if (topic.empty() || !confirmer_ || !confirmer_->connected()) return;
  const auto published = confirmer_->publish(topic, as_bytes(confirmation(incarnation, through)));
  if (!published) LOG(debug, "input {}: no confirmation to {}: {}", name_, device, published.error().what);
}

// ---- commands

bool MqttProxy::can_give(const DeviceCommand& command) const { return own_ && !stopping_ && own_->can_give(command); }

bool MqttProxy::give(const DeviceCommand& command, std::function<void(CommandFate)> done) {
  return own_ && !stopping_ && own_->give(command, std::move(done));
}

// ---- health

std::vector<std::string> MqttProxy::notes() const { return own_ ? own_->notes() : std::vector<std::string>{}; }

const Counter* MqttProxy::wrong_logins() const { return own_ ? &own_->wrong_logins() : nullptr; }

void MqttProxy::complain(const std::string& who, std::string_view what) {
  std::uint64_t suppressed = 0;
  if (complaints_.pass(io::boottime_now(), suppressed)) LOG(warning, "input {}: {} {}", name_, who, what);
}

void MqttProxy::fault(const Connection& c, std::string_view what) {
  counts_.faults.add();
  complain(c.title(), fmt::format("{}: connection closed", what));
}

void MqttProxy::tend() {
  const Instant now = io::boottime_now();
  if (unreachable_) probe_server();
  if (tls_) tls_problem_ = tls_->reload();
  if (own_) own_->tend(now), work_soon();
  say(own_ ? own_->problem() : server_problem_);
  for (const std::uint64_t number : held_) mark(number);  // a slow log may have become a full one
  store_.save_at_times(now);
  tender_.wake_at(now + proxy_tend_period);
}

void MqttProxy::probe_server() {
  if (std::exchange(probing_, true)) return;
  probe_.start({options_.server.host, options_.server.port}, options_.server.tls, [this](const std::string& why) {
    probing_ = false;
    // Some servers wait in silence for the rest of what they take for an MQTT packet.
    const bool failed = !why.empty() && !(why == io::no_answer && probe_.reached());
    if (failed || unreachable_) say(failed ? io::not_connected(options_.server, why) : "");
    unreachable_ = failed;
  });
}

void MqttProxy::say(const std::string& server_problem) {
  server_problem_ = server_problem;
  const std::string& obstacle = server_problem_.empty() && gate_ ? gate_->problem() : server_problem_;
  const std::string& now = obstacle.empty() ? tls_problem_ : obstacle;
  if (now != problem_ && !now.empty())
    LOG(warning, "input {}: {}{}", name_, now,
        obstacle.empty() ? "; the previous files stay in use"
        : own_           ? ""
                         : "; devices wait");
  problem_ = now;
}

}  // namespace edgelog::agent
