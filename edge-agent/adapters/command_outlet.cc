#include "edge-agent/adapters/command_outlet.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/mqtt/io/session_link.h"
#include "edge-agent/adapters/command_receivers.h"
#include "edge-agent/adapters/inputs/mqtt_proxy.h"

namespace edgelog::agent {
namespace {

using DeliveryKind = commands::Delivery::Kind;

// MQTT 5, 3.3.2.3.3. It is rounded down, so that the server does not keep the message for longer than it may live.
mqtt::Properties with_message_expiry(Duration time_left) {
  std::array<std::byte, 5> property{std::byte{0x02}};
  store_big(property.data() + 1, static_cast<std::uint32_t>(to_millis(time_left) / 1000));
  mqtt::Properties properties;
  properties.others.assign(property.begin(), property.end());
  return properties;
}

class ServerOutlet final : public CommandOutlet {
 public:
  ServerOutlet(io::Loop& loop, OutletServer server, Handlers handlers)
      : handlers_(std::move(handlers)),
        own_subscription_(std::move(server.own_subscription)),
        has_spoken_(std::move(server.has_spoken)),
        link_(loop, watchful(std::move(server.options)), session_options(), link_handlers()) {
    for (const std::string& topic : server.status_topics) receivers_.follow(topic);
    link_.start();
  }

  std::string obstacle(const commands::Publication& publication) const override {
    if (!session_.ready()) return "the agent had no connection to the site's MQTT server";
    const OwnSubscription own = own_subscription_(publication.topic);
    if (own == OwnSubscription::ending) return "the agent was looking at the topics of the site's MQTT server";
    if (!publication.online.empty())
      if (std::string why = receivers_.obstacle(publication.online, own == OwnSubscription::lasting);
          !why.empty() && has_status(publication))
        return why;
    return session_.places() == 0 ? "the site's MQTT server was busy" : "";
  }

  void publish(std::uint64_t ticket, const commands::Publication& publication, Duration time_left) override {
    const auto sent =
        session_.publish(publication.topic, as_bytes(publication.payload), false, with_message_expiry(time_left));
    ASSERT(sent);  // obstacle() has just found a place
    const bool in_doubt = !has_status(publication) && own_subscription_(publication.topic) != OwnSubscription::none;
    unanswered_.emplace(*sent, Unanswered{ticket, in_doubt});
  }

  std::string problem() const override { return problem_; }

 private:
  struct Unanswered {
    std::uint64_t ticket = 0;
    bool in_doubt = false;  // an acknowledgement may be for the agent's own subscription alone
  };

  // Other programs than Zigbee2MQTT take commands below its base topic too.
  bool has_status(const commands::Publication& publication) const {
    const std::string& topic = publication.online;
    return !topic.empty() && (!publication.rule->online_is_assumed || !receivers_.is_mute(topic) || has_spoken_(topic));
  }

  // A server starts a message's expiry when it reads it, so one that has stalled must be noticed soon.
  static io::MqttOptions watchful(io::MqttOptions server) {
    server.keep_alive = server.pong_timeout = seconds(5);
    return server;
  }

  static mqtt::SessionOptions session_options() {
    mqtt::SessionOptions options;
    options.expiry = Duration{0};
    options.only_version_5 = true;
    return options;
  }

  io::SessionLinkHandlers link_handlers() {
    io::SessionLinkHandlers made;
    made.session.message = [this](const mqtt::Publish& packet, std::size_t) {
      receivers_.message(packet);
      return true;
    };
    made.session.refused = [](const mqtt::Refusals&) {};
    made.session.subscribed = [this](bool) {
      problem_.clear();
      receivers_.connected();
      handlers_.connected();
    };
    made.session.published = [this](std::uint64_t sent, std::uint8_t reason) {
      receivers_.published(sent, reason);
      if (const auto found = unanswered_.extract(sent)) answered(found.mapped(), delivery_of_puback(reason));
    };
    made.disconnected = [this](const std::string& why) { disconnected(why); };
    made.received = [] {};
    return made;
  }

  void answered(const Unanswered& command, commands::Delivery delivery) const {
    if (command.in_doubt && delivery.kind == DeliveryKind::acknowledged)
      delivery = {DeliveryKind::unconfirmed,
                  "it was sent, but the agent itself subscribes to its topic, so nobody else may have got it; name the "
                  "receiver's status topic as `online` in the site's [[command]] table"};
    handlers_.delivered(command.ticket, delivery);
  }

  void disconnected(const std::string& why) {
    receivers_.disconnected();
    if (std::exchange(problem_, why) != why) LOG(warning, "commands: {}; retrying", why);
    for (const auto& [sent, command] : std::exchange(unanswered_, {}))
      handlers_.delivered(command.ticket,
                          {DeliveryKind::cut_off, "the connection to the site's MQTT server ended first"});
  }

  const Handlers handlers_;
  const std::function<OwnSubscription(std::string_view)> own_subscription_;
  const std::function<bool(std::string_view)> has_spoken_;
  std::string problem_ = "not connected to the site's MQTT server yet";
  std::map<std::uint64_t, Unanswered> unanswered_;  // by the session's ticket
  io::SessionLink link_;
  mqtt::Session& session_ = link_.session();
  mutable CommandReceivers receivers_{session_};  // asking about a receiver begins to follow it
};

class DeviceOutlet final : public CommandOutlet {
 public:
  DeviceOutlet(MqttProxy& proxy, Handlers handlers) : proxy_(proxy), handlers_(std::move(handlers)) {}

  std::string obstacle(const commands::Publication& publication) const override {
    if (proxy_.can_give({publication.topic, publication.payload, publication.logins})) return {};
    return fmt::format("no client with the login {} was subscribed to {}", fmt::join(publication.logins, " or "),
                       publication.topic);
  }

  void publish(std::uint64_t ticket, const commands::Publication& publication, Duration time_left) override {
    const Duration timeout = std::min(time_left, commands::Dispatcher::answer_timeout);
    const bool given =
        proxy_.give({publication.topic, publication.payload, publication.logins, timeout},
                    [this, ticket](CommandFate fate) { handlers_.delivered(ticket, delivery_of(fate)); });
    ASSERT(given);  // obstacle() has just found a client
  }

 private:
  static commands::Delivery delivery_of(CommandFate fate) {
    switch (fate) {
      case CommandFate::acknowledged: return {};
      case CommandFate::refused_by_device: return {DeliveryKind::refused, "the device answered with an error"};
      case CommandFate::sent_without_ack:
        return {DeliveryKind::unconfirmed,
                "it was sent, but the device subscribes with QoS 0 and acknowledges nothing"};
      case CommandFate::unknown: break;
    }
    return {DeliveryKind::cut_off, "the device's connection ended first"};
  }

  MqttProxy& proxy_;
  const Handlers handlers_;
};

}  // namespace

// Other errors do not show that nobody got it: Mosquitto says "quota exceeded" if one subscriber's queue is full.
commands::Delivery delivery_of_puback(std::uint8_t reason) {
  constexpr std::uint8_t no_matching_subscribers = 0x10, payload_format_invalid = 0x99;
  if (reason == no_matching_subscribers)
    return {DeliveryKind::unheard, "no client of the site's MQTT server subscribed to its topic"};
  if (reason < mqtt::first_failure_reason) return {};
  const bool certain = reason == mqtt::reason::not_authorised || reason == mqtt::reason::bad_topic ||
                       reason == mqtt::reason::packet_too_large || reason == payload_format_invalid;
  return {certain ? DeliveryKind::refused : DeliveryKind::unconfirmed,
          fmt::format("the site's MQTT server answered: {}", mqtt::refusal_text(reason))};
}

std::unique_ptr<CommandOutlet> outlet_to_server(io::Loop& loop, OutletServer server, CommandOutlet::Handlers handlers) {
  return std::make_unique<ServerOutlet>(loop, std::move(server), std::move(handlers));
}

std::unique_ptr<CommandOutlet> outlet_to_devices(MqttProxy& proxy, CommandOutlet::Handlers handlers) {
  return std::make_unique<DeviceOutlet>(proxy, std::move(handlers));
}

}  // namespace edgelog::agent
