#include "gateway/adapters/mqtt_uplink.h"

#include <utility>

#include "common/base/assert.h"

namespace edgelog::gateway {
namespace {
constexpr std::size_t unconfirmed_in_a_row_max = 31;
// Of some 150 lone events. Waiting for more would save little, and a backlog must not wait at all.
constexpr int gathered_bytes_max = 32 << 10;
}  // namespace

MqttUplink::MqttUplink(io::Loop& loop, io::MqttOptions options) : loop_(loop), options_(std::move(options)) {}
MqttUplink::~MqttUplink() = default;

void MqttUplink::start(UplinkEvents& events) {
  ASSERT(!events_);
  events_ = &events;
  open();
}

void MqttUplink::stop() {
  *alive_ = false;
  client_.reset();
}

void MqttUplink::open() {
  io::MqttHandlers handlers;
  handlers.connected = [this] { events_->connected(); };
  handlers.disconnected = [this](const std::string& reason) {
    clear_window();
    events_->disconnected(reason);
  };
  handlers.published = [this](std::uint64_t ticket, int reason) { confirmed(ticket, reason); };
  handlers.refused = [this](const std::string& which, const std::vector<std::string>& filters) {
    events_->filters_refused(which, filters);
  };
  handlers.message = [this](io::MqttMessage message) {
    UplinkMessage out{std::move(message.topic), std::move(message.payload), {}};
    for (auto& property : message.properties) {
      if (property.first == "p")
        out.partition = std::move(property.second);
      else
        out.properties.push_back(std::move(property));
    }
    events_->message(std::move(out));
  };
  clear_window();
  client_ = std::make_unique<io::LoopMqttClient>(loop_, options_, std::move(handlers));
  client_->hold(held_);
  for (const std::string& filter : filters_) client_->subscribe(filter);
  client_->start();
}

void MqttUplink::clear_window() {
  sent_.clear();
  unconfirmed_ = places_taken_ = 0;
}

void MqttUplink::confirmed(std::uint64_t ticket, int reason) {
  if (const auto sent = sent_.extract(ticket)) {
    places_taken_ -= sent.mapped().places;
    events_->acknowledged(sent.mapped().topic, reason);
  }
  events_->room();
}

bool MqttUplink::connected() const { return client_ && client_->connected(); }

void MqttUplink::subscribe(const std::string& filter) {
  if (filters_.insert(filter).second && client_) client_->subscribe(filter);
}

void MqttUplink::unsubscribe(const std::string& filter) {
  if (filters_.erase(filter) > 0 && client_) client_->unsubscribe(filter);
}

bool MqttUplink::publish(const std::string& topic, Bytes payload, bool retain, const UserProperties& properties) {
  if (!client_) return false;
  const auto ticket = client_->publish(topic, payload, retain, properties);
  if (!ticket) return false;
  sent_[*ticket] = {topic, 1 + std::exchange(unconfirmed_, 0)};
  ++places_taken_;
  return true;
}

// Each PUBACK costs Mosquitto's one thread a system call. It reads in order, so one PUBACK shows that it has read all
// earlier messages. An idle gateway has every answer confirmed, and so learns of refusals.
bool MqttUplink::answer(const std::string& topic, Bytes payload) {
  if (sent_.empty()) return publish(topic, payload, false, {});
  if (places_taken_ >= options_.in_flight_max) end_gathering();  // The PUBACKs that make room wait there too.
  if (!client_ || places_taken_ >= options_.in_flight_max) return false;
  if (unconfirmed_ == unconfirmed_in_a_row_max) return publish(topic, payload, false, {});
  if (!client_->publish_unconfirmed(topic, payload)) return false;
  ++unconfirmed_;
  ++places_taken_;
  return true;
}

void MqttUplink::hold(bool held) {
  held_ = held;
  if (client_) client_->hold(held);
}

void MqttUplink::gather(Duration time) {
  if (!client_ || std::exchange(gathering_, true)) return;
  client_->set_read_threshold(gathered_bytes_max);
  gathered_.wake_at(io::boottime_now() + time);
}

void MqttUplink::end_gathering() {
  if (std::exchange(gathering_, false) && client_) client_->set_read_threshold(1);
}

// In a turn of its own, since a handler of the old client may be what called.
void MqttUplink::reconnect() {
  loop_.post([this, alive = alive_] {
    if (!*alive) return;
    client_.reset();
    open();
  });
}

}  // namespace edgelog::gateway
