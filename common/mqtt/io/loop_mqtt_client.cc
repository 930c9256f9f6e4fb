#include "common/mqtt/io/loop_mqtt_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "common/base/assert.h"
#include "common/base/log.h"
#include "common/net/byte_link.h"
#include "common/net/connect_probe.h"
#include "common/mqtt/io/mqtt_retry.h"
#include "common/mqtt/io/mqtt_trouble.h"
#include "common/mqtt/subscriptions.h"
#include "common/mqtt/packets.h"

namespace edgelog::io {
namespace {

constexpr Duration connect_timeout = seconds(3);  // of one address
constexpr Duration ready_timeout = seconds(10);   // from CONNECT to SUBACK, and for finding out why one fails
constexpr Duration pong_timeout = seconds(10);
constexpr std::size_t packet_bytes_max = 16 << 20;       // the server is told so, and keeps larger ones to itself
constexpr std::size_t receive_maximum_default = 65'535;  // MQTT 5, 3.2.2.3.3: when CONNACK does not say
constexpr std::size_t turn_max = 64;                     // packets that are handled before others have the loop
constexpr std::uint8_t at_least_once = 1;                // a subscription's options
constexpr const char* no_answer = "no answer in time: check host and port, and whether a firewall is between";

MqttMessage to_message(const mqtt::Publish& packet) {
  MqttMessage out{std::string(packet.topic), Buffer(packet.payload.begin(), packet.payload.end()), {}};
  out.retained = packet.retain;
  out.duplicate = packet.duplicate;
  if (packet.properties.others.empty()) return out;
  for (const auto& [name, value] : mqtt::user_properties(packet.properties, user_properties_max))
    out.properties.emplace_back(name, value);
  return out;
}

}  // namespace

struct LoopMqttClient::State : std::enable_shared_from_this<LoopMqttClient::State> {
  State(Loop& owner, MqttOptions chosen, MqttHandlers given)
      : loop(owner),
        options(std::move(chosen)),
        handlers(std::move(given)),
        link(owner,
             {[this] { say_hello(); },
              [this](Bytes data) { return received(data); },
              {},
              [this](const std::string&) { lost(); }},
             {packet_bytes_max, connect_timeout, options.tls}),
        alarm(owner, [this] { on_alarm(); }),
        probe(owner),
        retry(options) {}

  template <class Packet>
  void send(const Packet& packet) {
    out.clear();
    mqtt::encode(packet, mqtt::Version::v5, out);
    link.send(out);
    sent_at = boottime_now();
  }

  // --- connecting ---
  void start() {
    if (const auto warning = clear_text_password(options); !warning.empty()) LOG(warning, "{}", warning);
    attempt();
  }

  void attempt() {
    phase = Phase::connecting;
    attempted_at = boottime_now();
    alarm.wake_at(attempted_at + ready_timeout);
    link.dial({options.host, options.port});
  }

  void say_hello() {
    mqtt::Connect packet;
    packet.keep_alive_s = static_cast<std::uint16_t>(to_millis(options.keep_alive) / 1000);
    packet.properties.maximum_packet_size = static_cast<std::uint32_t>(packet_bytes_max);
    packet.client_id = options.client_id;
    if (options.will)
      packet.will = mqtt::Will{
          options.will->topic, as_bytes(options.will->payload), mqtt::Qos::at_least_once, options.will->retain, {}};
    if (!options.user.empty()) packet.user = options.user;
    if (!options.password.empty()) packet.password = as_bytes(options.password);
    send(packet);
  }

  void on(const mqtt::Connack& packet) {
    if (phase != Phase::connecting) return broken(not_connected(options, "it answered CONNECT twice"));
    if (packet.reason != 0) return broken(connect_refused(options, packet.reason));
    window = std::clamp<std::size_t>(packet.properties.receive_maximum.value_or(receive_maximum_default), 1,
                                     options.in_flight_max);
    keep_alive = options.keep_alive;
    if (const auto& told = packet.properties.server_keep_alive_s; told && *told > 0)
      keep_alive = std::min(keep_alive, seconds(*told));
    phase = Phase::subscribing;
    subscriptions.begin();
    const auto all = subscriptions.filters();
    if (all.empty()) return ready();
    subscribe_to(all);
  }

  void ready() {
    phase = Phase::ready;
    heard_at = boottime_now();
    retry.ready(heard_at);
    pinged_at = never;
    set_alarm();
    counters.connects.add();
    if (handlers.connected) handlers.connected();
    // Mosquitto sends what is retained before its SUBACK.
    for (auto& message : std::exchange(early, {}))
      if (!closed && handlers.message) handlers.message(std::move(message));
  }

  // --- subscriptions ---
  void subscribe_to(std::vector<std::string> wanted) {
    mqtt::Subscribe packet;
    packet.id = next_id();
    for (const auto& filter : wanted) packet.subscriptions.push_back({filter, at_least_once});
    subscriptions.asked(wanted);
    send(packet);
    asked[packet.id] = std::move(wanted);
  }

  void on(const mqtt::Suback& packet) {
    const auto question = asked.extract(packet.id);
    if (!question) return;
    const auto& filters = question.mapped();
    if (filters.size() != packet.reasons.size())
      return broken(not_connected(options, "it answered another number of subscriptions"));
    for (std::size_t i = 0; i < filters.size(); ++i)
      subscriptions.answered(filters[i], std::to_integer<int>(packet.reasons[i]));
    if (phase == Phase::subscribing) ready();
    if (closed) return;
    tell_refused();
    if (closed || phase != Phase::ready || subscriptions.refused().empty()) return;
    ask_again_at = boottime_now() + options.refused_pause;
    set_alarm();
  }

  void tell_refused() {
    const auto news = subscriptions.news();
    if (!news) return;
    if (!news->sentence.empty()) LOG(warning, "mqtt {}: subscriptions: {}", options.client_id, news->sentence);
    if (handlers.refused) handlers.refused(news->sentence, news->filters);
  }

  // A round of questions that takes long is not joined by the next one; its last answer sets the alarm.
  void ask_again() {
    ask_again_at = never;
    if (!subscriptions.all_answered()) return;
    if (auto again = subscriptions.refused(); !again.empty()) subscribe_to(std::move(again));
  }

  // --- packets ---
  std::size_t received(Bytes data) {
    const auto keep = shared_from_this();  // a handler may destroy the client
    heard_at = boottime_now();
    std::size_t used = 0;
    for (std::size_t turn = 0; speaks(); ++turn) {
      const mqtt::Cut cut = mqtt::cut_packet(data.subspan(used), packet_bytes_max);
      if (cut.result == mqtt::Cut::Result::incomplete) return used;
      if (cut.result != mqtt::Cut::Result::packet) {
        malformed("what is no MQTT packet");
        break;
      }
      if (turn == turn_max) {
        link.pause();
        loop.post([weak = weak_from_this()] {
          if (const auto self = weak.lock(); self && self->speaks()) self->link.read_on();
        });
        return used;
      }
      used += cut.bytes;
      handle(cut.frame);
    }
    return used;
  }

  void malformed(std::string_view what) { broken(not_connected(options, fmt::format("the server sent {}", what))); }

  template <class Packet>
  void take(const mqtt::Frame& frame) {
    Packet packet;
    if (!mqtt::decode(frame, mqtt::Version::v5, packet))
      return malformed(fmt::format("a malformed {}", mqtt::name(frame.type)));
    on(packet);
  }

  void handle(const mqtt::Frame& frame) {
    switch (frame.type) {
      case mqtt::Type::publish: return take<mqtt::Publish>(frame);
      case mqtt::Type::puback: return take<mqtt::Puback>(frame);
      case mqtt::Type::connack: return take<mqtt::Connack>(frame);
      case mqtt::Type::suback: return take<mqtt::Suback>(frame);
      case mqtt::Type::disconnect: return take<mqtt::Disconnect>(frame);
      case mqtt::Type::pingresp: return void(pinged_at = never);
      case mqtt::Type::unsuback: return;
      default: return malformed(fmt::format("{}, which is the client's to send", mqtt::name(frame.type)));
    }
  }

  void on(const mqtt::Publish& packet) {
    if (packet.topic.empty() || packet.qos == mqtt::Qos::exactly_once)
      return malformed("a PUBLISH that nobody asked for");
    counters.received.add();
    if (phase == Phase::ready) {
      if (handlers.message) handlers.message(to_message(packet));
    } else {
      early.push_back(to_message(packet));
    }
    if (!speaks() || packet.qos == mqtt::Qos::at_most_once) return;
    unacknowledged.push_back(packet.id);
    if (!held) acknowledge();
  }

  void acknowledge() {
    for (const std::uint16_t id : std::exchange(unacknowledged, {})) {
      mqtt::Puback taken;
      taken.id = id;
      send(taken);
    }
  }

  void on(const mqtt::Puback& packet) {
    const auto sent = in_flight.extract(packet.id);
    if (!sent) return;
    counters.acknowledged.add();
    if (handlers.published) handlers.published(sent.mapped(), packet.reason);
  }

  void on(const mqtt::Disconnect& packet) { broken(session_ended(options, packet.reason)); }

  std::uint16_t next_id() {
    do {
      if (++last_id == 0) ++last_id;
    } while (in_flight.contains(last_id) || asked.contains(last_id));
    return last_id;
  }

  // --- the end of a connection ---
  void lost() {
    if (phase == Phase::connecting) return find_out_why();
    if (phase != Phase::idle) broken(retry.lost(boottime_now()));
  }

  void find_out_why() {
    if (boottime_now() - attempted_at >= connect_timeout) return broken(not_connected(options, no_answer));
    phase = Phase::probing;
    probe.start(options, [self = weak_from_this()](const std::string& why) {
      const auto state = self.lock();
      if (state && !state->closed && state->phase == Phase::probing) state->broken(state->retry.failed(why));
    });
  }

  void broken(const std::string& why) {
    phase = Phase::idle;
    probe.cancel();
    link.close();
    in_flight.clear();
    unacknowledged.clear();
    asked.clear();
    early.clear();
    ask_again_at = never;
    counters.disconnects.add();
    alarm.wake_at(retry.over(boottime_now()));
    if (handlers.disconnected) handlers.disconnected(why);
  }

  // --- time ---
  // The server wants to hear something within the keep-alive time, and so do we.
  Instant ping_due() const {
    if (pinged_at != never) return pinged_at + pong_timeout;
    return std::min(sent_at, heard_at) + Duration{keep_alive.value() / 2};
  }
  void set_alarm() { alarm.wake_at(std::min(ping_due(), ask_again_at)); }

  void on_alarm() {
    if (phase == Phase::idle) return attempt();
    if (phase != Phase::ready) return broken(not_connected(options, no_answer));
    const Instant now = boottime_now();
    if (now >= ask_again_at) ask_again();
    if (now >= ping_due()) {
      if (pinged_at != never) return broken(not_connected(options, "the server does not answer any more"));
      pinged_at = now;
      send(mqtt::Pingreq{});
    }
    set_alarm();
  }

  // probing: the connection failed, and nobody knows yet why.
  enum class Phase : unsigned char { idle, connecting, probing, subscribing, ready };

  bool accepted() const { return phase == Phase::subscribing || phase == Phase::ready; }
  bool speaks() const { return !closed && (accepted() || phase == Phase::connecting); }

  Loop& loop;
  const MqttOptions options;
  MqttHandlers handlers;
  MqttCounters counters;
  ByteLink link;
  Alarm alarm;
  ConnectProbe probe;
  MqttRetry retry;
  Subscriptions subscriptions;
  Buffer out;                                                  // the packet that is being sent
  std::vector<MqttMessage> early;                              // before `connected`; the server's own window bounds it
  std::unordered_map<std::uint16_t, std::uint64_t> in_flight;  // packet id -> ticket
  std::vector<std::uint16_t> unacknowledged;                   // ids of what came; the server's own window bounds it
  std::unordered_map<std::uint16_t, std::vector<std::string>> asked;  // by the id of their SUBSCRIBE
  Phase phase = Phase::idle;
  Instant attempted_at{}, sent_at{}, heard_at{};
  Instant pinged_at = never;  // and not answered yet
  Instant ask_again_at = never;
  Duration keep_alive{};
  std::uint64_t last_ticket = 0;
  std::uint16_t last_id = 0;
  std::size_t window = 0;
  bool started = false;
  bool held = false;
  bool closed = false;
};

LoopMqttClient::LoopMqttClient(Loop& loop, MqttOptions options, MqttHandlers handlers)
    : state_(std::make_shared<State>(loop, std::move(options), std::move(handlers))) {}

LoopMqttClient::~LoopMqttClient() {
  auto& s = *state_;
  s.closed = true;
  s.alarm.wake_at(never);
  s.probe.cancel();
  if (s.accepted()) {  // without a DISCONNECT the server publishes the will
    s.send(mqtt::Disconnect{});
    s.link.flush();
  }
  s.link.close();
}

void LoopMqttClient::start() {
  ASSERT(!state_->started);
  state_->started = true;
  state_->start();
}

void LoopMqttClient::subscribe(std::string filter) {
  auto& s = *state_;
  const bool added = s.subscriptions.add(filter);
  if (added && s.accepted()) s.subscribe_to({std::move(filter)});
}

void LoopMqttClient::unsubscribe(const std::string& filter) {
  const auto keep = state_;  // a handler may destroy this object
  auto& s = *keep;
  const bool known = s.subscriptions.remove(filter);
  s.tell_refused();
  if (!known || s.closed || !s.accepted()) return;
  mqtt::Unsubscribe packet;
  packet.id = s.next_id();
  packet.filters = {filter};
  s.send(packet);
}

bool LoopMqttClient::connected() const { return state_->phase == State::Phase::ready; }

void LoopMqttClient::hold(bool held) {
  state_->held = held;
  if (!held && state_->accepted()) state_->acknowledge();
}

std::size_t LoopMqttClient::places() const {
  const auto& s = *state_;
  return connected() && s.in_flight.size() < s.window ? s.window - s.in_flight.size() : 0;
}

Result<std::uint64_t> LoopMqttClient::publish(const std::string& topic, Bytes payload, bool retain,
                                              const UserProperties& properties) {
  auto& s = *state_;
  if (!connected()) return Error{Code::closed, "publish " + topic + ": not connected"};
  if (places() == 0) return Error{Code::full, "publish " + topic + ": the send window is full"};
  mqtt::Publish packet;
  packet.qos = mqtt::Qos::at_least_once;
  packet.retain = retain;
  packet.topic = topic;
  packet.id = s.next_id();
  for (const auto& [name, value] : properties) mqtt::add_user_property(packet.properties, name, value);
  packet.payload = payload;
  s.send(packet);
  s.in_flight[packet.id] = ++s.last_ticket;
  s.counters.published.add();
  return s.last_ticket;
}

const MqttCounters& LoopMqttClient::counters() const { return state_->counters; }

}  // namespace edgelog::io
