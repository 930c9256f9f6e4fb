#include "common/mqtt/io/loop_mqtt_client.h"

#include <utility>

#include "common/base/log.h"
#include "common/mqtt/io/session_link.h"

namespace edgelog::io {

struct LoopMqttClient::State : std::enable_shared_from_this<LoopMqttClient::State> {
  static constexpr std::size_t messages_per_turn = 128;  // then other work gets the loop

  State(Loop& owner, const MqttOptions& options, MqttHandlers given)
      : loop(owner),
        client_id(options.client_id),
        handlers(std::move(given)),
        link(owner, options, clean_session(options), link_handlers()) {}

  static mqtt::SessionOptions clean_session(const MqttOptions& options) {
    mqtt::SessionOptions out;
    out.expiry = Duration{};
    out.payload_bytes_max = 16 << 20;
    out.refuse_larger = out.only_version_5 = true;
    out.receive_maximum.reset();
    out.in_flight_max = options.in_flight_max;
    return out;
  }

  static mqtt::Properties encoded(const UserProperties& properties) {
    mqtt::Properties out;
    for (const auto& [name, value] : properties) mqtt::add_user_property(out, name, value);
    return out;
  }

  SessionLinkHandlers link_handlers() {
    SessionLinkHandlers out;
    out.session.message = [this](const mqtt::Publish& packet, std::size_t) { return take(packet); };
    out.session.subscribed = [this](bool) { subscribed(); };
    out.session.refused = [this](const mqtt::Refusals& news) {
      if (!news.sentence.empty()) LOG(warning, "mqtt {}: subscriptions: {}", client_id, news.sentence);
      if (handlers.refused) handlers.refused(news.sentence, news.filters);
    };
    out.session.published = [this](std::uint64_t ticket, std::uint8_t reason) {
      if (handlers.published) handlers.published(ticket, reason);
    };
    out.disconnected = [this](const std::string& why) {
      early.clear();
      if (handlers.disconnected) handlers.disconnected(why);
    };
    out.received = [this] { end_turn(); };
    return out;
  }

  bool take(const mqtt::Publish& packet) {
    if (in_turn++ == messages_per_turn) return false;
    MqttMessage message{std::string(packet.topic),
                        Buffer(packet.payload.begin(), packet.payload.end()),
                        {},
                        packet.retain,
                        packet.duplicate};
    for (const auto& [name, value] : mqtt::user_properties(packet.properties, user_properties_max))
      message.properties.emplace_back(name, value);
    if (!session.ready())
      early.push_back(std::move(message));
    else if (handlers.message)
      handlers.message(std::move(message));
    return true;
  }

  void end_turn() {
    in_turn = 0;
    acknowledge();
    if (!session.blocked()) return;
    loop.post([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->link.resume();
    });
  }

  void acknowledge() {
    if (!held) session.acknowledge_through(session.last_message());
  }

  void subscribed() {
    if (handlers.connected) handlers.connected();
    for (auto& message : std::exchange(early, {}))
      if (session.ready() && handlers.message) handlers.message(std::move(message));
  }

  Loop& loop;
  const std::string client_id;
  const MqttHandlers handlers;
  SessionLink link;
  mqtt::Session& session = link.session();
  std::vector<MqttMessage> early;  // Mosquitto sends retained messages before its SUBACK
  std::size_t in_turn = 0;
  bool held = false;
};

LoopMqttClient::LoopMqttClient(Loop& loop, const MqttOptions& options, MqttHandlers handlers)
    : state_(std::make_shared<State>(loop, options, std::move(handlers))) {}

LoopMqttClient::~LoopMqttClient() {
  state_->link.close();
  state_->loop.post([on_the_stack = state_] {});  // one of its handlers may be the caller
}

void LoopMqttClient::start() { state_->link.start(); }
void LoopMqttClient::subscribe(std::string filter, mqtt::Qos qos) {
  state_->session.subscribe({.text = std::move(filter), .qos = qos, .retained = true});
}
void LoopMqttClient::unsubscribe(const std::string& filter) { state_->session.unsubscribe(filter); }
bool LoopMqttClient::connected() const { return state_->session.ready(); }
std::size_t LoopMqttClient::places() const { return state_->session.places(); }
bool LoopMqttClient::server_failed() const { return state_->link.server_failed(); }

void LoopMqttClient::set_read_threshold(int bytes) { state_->link.set_read_threshold(bytes); }

void LoopMqttClient::hold(bool held) {
  state_->held = held;
  state_->acknowledge();
}

Result<std::uint64_t> LoopMqttClient::publish(const std::string& topic, Bytes payload, bool retain,
                                              const UserProperties& properties) {
  return state_->session.publish(topic, payload, retain, State::encoded(properties));
}

Result<std::uint64_t> LoopMqttClient::publish_unconfirmed(const std::string& topic, Bytes payload,
                                                          const UserProperties& properties) {
  return state_->session.publish_unconfirmed(topic, payload, State::encoded(properties));
}

}  // namespace edgelog::io
