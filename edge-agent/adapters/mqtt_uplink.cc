#include "edge-agent/adapters/mqtt_uplink.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/base/log.h"
#include "common/mqtt/subscriptions.h"
#include "common/uplink/messages.h"
#include "common/uplink/names.h"
#include "common/uplink/spread.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view test_payload = "test";  // no answer begins so: the first byte is a version
constexpr Duration test_patience = seconds(10);
constexpr Duration list_patience = seconds(30);  // three times what a gateway takes from one list to the next
constexpr std::int64_t spread_ms_max = 60'000;

Duration spread_of(const io::MqttMessage& message) {
  std::int64_t ms = 0;
  for (const auto& [name, value] : message.properties)
    if (name == uplink::spread_property) std::from_chars(value.data(), value.data() + value.size(), ms);
  return milliseconds(std::clamp<std::int64_t>(ms, 0, spread_ms_max));
}

}  // namespace

MqttUplink::MqttUplink(io::Loop& loop, io::MqttOptions options, const std::string& agent)
    : agent_(agent),
      return_(static_cast<std::uint64_t>(io::boottime_now().value()) ^ static_cast<std::uint64_t>(::getpid()) << 40),
      alarm_(loop, [this] { look_for_silence(); }),
      turn_(loop, [this] { return_begins(); }) {
  options.client_id = agent;
  if (options.user.empty()) options.user = agent;
  options.will = io::MqttWill{uplink::state_topic(agent), "offline", true};
  io::MqttHandlers handlers;
  handlers.connected = [this] { session_began(); };
  handlers.disconnected = [this](const std::string& reason) {
    if (trouble_ != reason) LOG(warning, "uplink: {}; retrying", reason);
    const bool was_connected = trouble_.empty();
    trouble_ = reason.empty() ? "disconnected" : reason;
    alarm_.wake_at(never);
    turn_.wake_at(never);
    held_list_.reset();
    if (was_connected) return_.lost(io::boottime_now());
    if (was_connected) driver_->disconnected();
  };
  handlers.refused = [this](const std::string& which, const std::vector<std::string>&) {
    refused_ = which.empty() ? "" : "subscriptions: " + which;
  };
  handlers.message = [this](const io::MqttMessage& came) { message(came); };
  handlers.published = [this](std::uint64_t ticket, int reason) {
    if (ticket != test_ticket_) return driver_->handed_over(ticket);
    if (reason < mqtt::first_failure_reason) return;
    LOG(info, "uplink: cannot check whether answers are delivered: the server does not let \"{}\" write to {}", agent_,
        uplink::ack_topic(agent_));
    awaits_test_ = false;
  };
  client_ = std::make_unique<io::MqttClient>(loop, std::move(options), std::move(handlers));
  client_->subscribe(std::string(uplink::topics_topic));
  client_->subscribe(uplink::ack_topic(agent));
}

void MqttUplink::start(Driver& driver) {
  driver_ = &driver;
  client_->start();
}

void MqttUplink::session_began() {
  LOG(info, "uplink connected");
  for (std::string* text : {&trouble_, &refused_, &silence_}) text->clear();
  list_came_at_ = io::boottime_now();
  return_.connected(list_came_at_);
  const auto test = client_->publish(uplink::ack_topic(agent_), as_bytes(test_payload));
  awaits_test_ = static_cast<bool>(test);
  test_ticket_ = test ? *test : 0;
  alarm_.wake_at(list_came_at_ + test_patience);
  driver_->connected();
}

void MqttUplink::message(const io::MqttMessage& message) {
  if (message.topic == uplink::ack_topic(agent_)) awaits_test_ = false;
  if (as_text(message.payload) == test_payload) return;
  if (message.topic == uplink::topics_topic && !message.retained && is_held(message)) return;
  if (!driver_->uplink_message(message.topic, message.payload, message.retained)) ++unknown_messages_;
}

bool MqttUplink::is_held(const io::MqttMessage& message) {
  list_came_at_ = io::boottime_now();
  const Duration spread = spread_of(message);
  if (return_.returns()) driver_->crowded(spread);
  const Duration held = return_.hold(list_came_at_, spread);
  held_list_.reset();
  if (held == Duration{0}) return false;
  held_list_ = message.payload;
  turn_.wake_at(list_came_at_ + held);
  return true;
}

void MqttUplink::return_begins() {
  const auto held = std::exchange(held_list_, std::nullopt);
  uplink::TopicList list;
  if (!held || !uplink::decode(*held, list)) return;
  list.gateway_time = WallMillis{list.gateway_time.value() + to_millis(io::boottime_now() - list_came_at_)};
  if (!driver_->uplink_message(std::string(uplink::topics_topic), uplink::encode(list), false)) ++unknown_messages_;
}

void MqttUplink::look_for_silence() {
  const Instant now = io::boottime_now();
  std::string said;
  if (awaits_test_)
    said = fmt::format(
        "the server takes the subscription to {0}, but delivers nothing: let user \"{1}\" read it in its "
        "access list",
        uplink::ack_topic(agent_), agent_);
  else if (now - list_came_at_ >= list_patience)
    said = fmt::format("no gateway has told the topics for {} s: is one running, and may user \"{}\" read {}?",
                       to_millis(now - list_came_at_) / 10'000 * 10, agent_, uplink::topics_topic);
  if (!said.empty() && silence_.empty()) LOG(warning, "uplink: {}", said);
  silence_ = std::move(said);
  alarm_.wake_at(now + test_patience);
}

void MqttUplink::say_goodbye() {
  auto told = client_->publish(uplink::state_topic(agent_), as_bytes("offline"), true);
  if (!told) LOG(debug, "uplink: {}", told.error().what);
}

bool MqttUplink::connected() const { return client_->connected(); }

Result<std::uint64_t> MqttUplink::publish(const std::string& topic, Bytes payload,
                                          std::optional<std::int32_t> partition, bool retain) {
  io::UserProperties properties;
  if (partition) properties.emplace_back("p", fmt::format("{}", *partition));
  return client_->publish(topic, payload, retain, properties);
}

}  // namespace edgelog::agent
