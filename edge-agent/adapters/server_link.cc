#include "edge-agent/adapters/server_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <utility>

#include "common/base/backoff.h"
#include "common/base/log.h"
#include "common/mqtt/io/mqtt_errors.h"

namespace edgelog::agent {
namespace {

constexpr Duration lasting_session = seconds(5);
constexpr Duration first_lookup_timeout = seconds(2);
constexpr Duration same_server_pause = seconds(2);
constexpr int subscription_qos = 0;  // a session ends with its connection, so QoS 1 would add only a PUBACK

}  // namespace

ServerLink::ServerLink(io::Loop& loop, io::MqttOptions options, ServerRing ring, std::vector<std::string> filters,
                       io::MqttHandlers handlers)
    : loop_(loop),
      options_(std::move(options)),
      ring_(std::move(ring)),
      filters_(std::move(filters)),
      handlers_(std::move(handlers)),
      chance_(std::random_device{}()),
      pace_(std::random_device{}()),
      resolver_(loop),
      next_(loop, [this] { connect_next(); }),
      again_(loop, [this] { connect(); }),
      hurry_(loop, [this] { hurry(); }) {}

// Only the first connection waits for DNS; later ones use the addresses that are known by then. A proxy resolves names
// itself, and the site may not be able to.
void ServerLink::resolve() {
  if (lookups_ > 0) return;
  if (address_.empty()) next_.wake_at(io::boottime_now() + first_lookup_timeout);
  resolved_at_ = io::boottime_now();
  lookups_ = ring_.names().size();
  for (std::size_t i = 0; i < ring_.names().size(); ++i) {
    const auto resolved = [this, i](std::vector<std::string> addresses) {
      ring_.resolved(i, std::move(addresses));
      if (--lookups_ == 0 && address_.empty()) next_.wake_at(io::boottime_now());
    };
    const std::string& host = ring_.names()[i].host;
    options_.proxy.serves(host) ? resolved({}) : resolver_.resolve(host, resolved);
  }
}

bool ServerLink::use(ServerRing ring) {
  if (lookups_ > 0) return false;
  ring_ = std::move(ring);
  client_retries_ = false;  // its server may be off the list
  resolve();
  return true;
}

void ServerLink::set_danger(std::optional<Instant> raised_at) {
  if (std::exchange(danger_, raised_at) != raised_at) plan_hurry();
}

void ServerLink::plan_hurry() { hurry_.wake_at(danger_ ? pace_.next_attempt(*danger_) : never); }

void ServerLink::hurry() {
  if (connected_ || !client_) return;
  left_ ? connect_next() : client_->hurry();
}

void ServerLink::connect_next() {
  awaits_turn_ = false;
  next_.wake_at(never);
  again_.wake_at(never);
  server_ = ring_.next();
  connect();
}

void ServerLink::connect() {
  io::MqttOptions options = options_;
  options.host = server_.address.empty() ? server_.name.host : server_.address;
  options.port = server_.name.port;
  options.tls.server_name = server_.name.host;
  client_retries_ = ring_.size() == 1 && !awaits_turn_;
  if (!client_retries_) options.backoff_min = options.backoff_max = seconds(3600);  // it is replaced long before
  options.skipped_spread = awaits_turn_;
  options.relayed = true;
  options.segment_bytes = segments_.bytes();
  timeouts_->set_servers(ring_.size());
  options.timeouts = timeouts_;
  if (!options.proxy.serves(server_.name.host))
    options.proxy = {};  // its exceptions name hosts, and not their addresses
  if (address_.empty() && options.proxy.serves(server_.name.host)) LOG(info, "uplink: using {}", options.proxy.name());
  address_ = io::address_of(options);
  left_ = false;
  // The former client goes last: Paho stops its threads with its last client, and waits for them.
  const auto former = std::exchange(client_, std::make_unique<io::MqttClient>(loop_, options, client_handlers()));
  for (const std::string& filter : filters_) client_->subscribe(filter, subscription_qos);
  client_->start();
}

void ServerLink::subscribe(const std::string& filter) {
  if (std::ranges::find(filters_, filter) != filters_.end()) return;
  filters_.push_back(filter);
  if (client_) client_->subscribe(filter, subscription_qos);
}

void ServerLink::unsubscribe(const std::string& filter) {
  if (std::erase(filters_, filter) > 0 && client_) client_->unsubscribe(filter);
}

io::MqttHandlers ServerLink::client_handlers() {
  const auto unless_left = [this](auto handler) {
    return [this, handler = std::move(handler)](auto&&... arguments) {
      if (!left_) handler(std::forward<decltype(arguments)>(arguments)...);
    };
  };
  io::MqttHandlers handlers;
  handlers.connected = unless_left([this] {
    connected_ = true;
    server_failed_ = awaits_turn_ = false;
    next_.wake_at(never);
    connected_at_ = io::boottime_now();
    handlers_.connected();
  });
  handlers.disconnected = unless_left([this](const std::string& reason) {
    failed(reason, client_->server_failed() ? io::Culprit::server : io::Culprit::path);
  });
  handlers.message = unless_left(handlers_.message);
  handlers.published = unless_left(handlers_.published);
  handlers.refused = unless_left(handlers_.refused);
  return handlers;
}

void ServerLink::move_on(const std::string& reason, io::Culprit culprit) {
  client_retries_ = false;
  failed(reason, culprit);
}

// A site cannot tell its own dead link from a dead server, whose sites must not reach the next one all at once. So it
// waits for its turn there, and meanwhile tries the present server again.
void ServerLink::failed(const std::string& reason, io::Culprit culprit) {
  const Instant now = io::boottime_now();
  const bool lasted = std::exchange(connected_, false) && now - connected_at_ >= lasting_session;
  if (lasted) failures_ = 0;
  using Reached = DangerPace::Reached;
  const Reached reached = client_->reached_server() ? Reached::handshake : Reached::nothing;
  pace_.ended(now, lasted ? Reached::lasting_session : reached);
  plan_hurry();
  server_failed_ = server_failed_ || culprit == io::Culprit::server;
  choose_segments(now);
  left_ = !client_retries_ || ring_.size() > 1;
  if (left_ && !awaits_turn_) {
    const Duration pause = next_pause();
    next_.wake_at(now + pause);
    awaits_turn_ = lasted && pause > same_server_pause;
  }
  if (awaits_turn_ && !server_failed_) again_.wake_at(now + Duration{chance_.between(0, same_server_pause.value())});
  if (!danger_ || now - resolved_at_ >= options_.backoff_max) resolve();  // A look-up costs more than an attempt.
  handlers_.disconnected(reason);
}

void ServerLink::choose_segments(Instant now) {
  if (!segments_.ended(now, client_->path_signs())) return;
  client_retries_ = false;  // it would dial with the former size
  if (segments_.drops_large_packets())
    LOG(warning, "uplink: {}", packet_note());
  else if (segments_.bytes() > 0)
    LOG(info, "uplink: two connections have stalled; trying smaller packets, in case the path drops large ones");
}

std::string ServerLink::packet_note() const {
  if (!segments_.drops_large_packets()) return {};
  return fmt::format(
      "the path to the server silently drops large packets, so the agent uses TCP segments of {} bytes; to end this, "
      "correct the MTU of the site's router or VPN",
      segments_.bytes());
}

// Short within a round over all servers, and longer from round to round. The first attempt waits for its turn in the
// crowd. So does each new round, unless no server was reached at all.
Duration ServerLink::next_pause() {
  ++failures_;
  const std::size_t count = ring_.size();
  const auto doublings = static_cast<std::int64_t>(failures_ % count == 0 ? failures_ / count : 0);
  const std::int64_t most = backoff_pause(options_.backoff_min, doublings, options_.backoff_max).value();
  const bool crowded = failures_ == 1 || (doublings > 0 && server_failed_);
  const std::int64_t reconnect_spread = options_.reconnect_spread && crowded ? options_.reconnect_spread().value() : 0;
  return Duration{chance_.between(most / 2, most) +
                  (failures_ == 1 ? chance_.between(0, reconnect_spread) : reconnect_spread)};
}

Result<std::uint64_t> ServerLink::publish(const std::string& topic, Bytes payload, bool retain,
                                          const io::UserProperties& properties) {
  if (!connected_) return Error{Code::closed, "publish " + topic + ": not connected"};
  return client_->publish(topic, payload, retain, properties);
}

std::optional<std::uint64_t> ServerLink::publish_unconfirmed(const std::string& topic, Bytes payload,
                                                             const io::UserProperties& properties, bool retain) {
  if (!connected_) return std::nullopt;
  const auto ticket = client_->publish_unconfirmed(topic, payload, properties, retain);
  return ticket ? std::optional(*ticket) : std::nullopt;
}

}  // namespace edgelog::agent
