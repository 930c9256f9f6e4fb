#include "edge-agent/adapters/server_link.h"

#include <algorithm>
#include <random>
#include <utility>

#include "common/mqtt/io/mqtt_trouble.h"

namespace edgelog::agent {
namespace {

constexpr Duration lasting_session = seconds(5);
constexpr Duration first_lookup_patience = seconds(2);

}  // namespace

ServerLink::ServerLink(io::Loop& loop, io::MqttOptions options, ServerRing ring, std::vector<std::string> filters,
                       io::MqttHandlers handlers)
    : loop_(loop),
      options_(std::move(options)),
      ring_(std::move(ring)),
      filters_(std::move(filters)),
      handlers_(std::move(handlers)),
      chance_(std::random_device{}()),
      resolver_(loop),
      next_(loop, [this] { connect_next(); }) {}

// Only the first connection waits for DNS; later ones use the addresses that are known by then.
void ServerLink::resolve() {
  if (lookups_ > 0) return;
  if (address_.empty()) next_.wake_at(io::boottime_now() + first_lookup_patience);
  lookups_ = ring_.names().size();
  for (std::size_t i = 0; i < ring_.names().size(); ++i)
    resolver_.resolve(ring_.names()[i].host, [this, i](std::vector<std::string> addresses) {
      ring_.resolved(i, std::move(addresses));
      if (--lookups_ == 0 && address_.empty()) next_.wake_at(io::boottime_now());
    });
}

bool ServerLink::use(ServerRing ring) {
  if (lookups_ > 0) return false;
  ring_ = std::move(ring);
  client_retries_ = false;  // its server may be off the list
  resolve();
  return true;
}

void ServerLink::connect_next() {
  const ServerAddress server = ring_.next();
  io::MqttOptions options = options_;
  options.host = server.address.empty() ? server.name.host : server.address;
  options.port = server.name.port;
  options.tls.server_name = server.name.host;
  client_retries_ = ring_.size() == 1;
  if (!client_retries_) options.backoff_min = options.backoff_max = seconds(3600);  // it is replaced long before
  address_ = io::address_of(options);
  left_ = false;
  // The former client goes last: Paho stops its threads with its last client, and waits for them.
  const Client former = std::exchange(client_, {});
  if (options.tls.on && !server.address.empty())
    client_ = std::make_unique<io::LoopMqttClient>(loop_, std::move(options), client_handlers());
  else
    client_ = std::make_unique<io::MqttClient>(loop_, std::move(options), client_handlers());
  std::visit(
      [this](auto& client) {
        for (const std::string& filter : filters_) client->subscribe(filter);
        client->start();
      },
      client_);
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
    connected_at_ = io::boottime_now();
    handlers_.connected();
  });
  handlers.disconnected = unless_left([this](const std::string& reason) { failed(reason); });
  handlers.message = unless_left(handlers_.message);
  handlers.published = unless_left(handlers_.published);
  handlers.refused = unless_left(handlers_.refused);
  return handlers;
}

void ServerLink::move_on(const std::string& reason) {
  client_retries_ = false;
  failed(reason);
}

void ServerLink::failed(const std::string& reason) {
  const Instant now = io::boottime_now();
  if (std::exchange(connected_, false) && now - connected_at_ >= lasting_session) failures_ = 0;
  left_ = !client_retries_ || ring_.size() > 1;
  if (left_) next_.wake_at(now + next_pause());
  resolve();
  handlers_.disconnected(reason);
}

// Short within a round over all servers, and longer from round to round. The first attempt and each new round wait for
// their turn in the crowd.
Duration ServerLink::next_pause() {
  ++failures_;
  const std::size_t count = ring_.size();
  const std::size_t doublings = failures_ % count == 0 ? std::min<std::size_t>(failures_ / count, 16) : 0;
  const std::int64_t most = std::min(options_.backoff_max.value(), options_.backoff_min.value() << doublings);
  const std::int64_t crowd = options_.crowd && (failures_ == 1 || doublings > 0) ? options_.crowd().value() : 0;
  return Duration{chance_.between(most / 2, most) + chance_.between(failures_ == 1 ? 0 : crowd / 2, crowd)};
}

Result<std::uint64_t> ServerLink::publish(const std::string& topic, Bytes payload, bool retain,
                                          const io::UserProperties& properties) {
  if (!connected_) return Error{Code::closed, "publish " + topic + ": not connected"};
  return std::visit([&](auto& client) { return client->publish(topic, payload, retain, properties); }, client_);
}

}  // namespace edgelog::agent
