#include "edge-agent/adapters/mqtt_uplink.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/mqtt/subscriptions.h"
#include "common/net/certificate.h"
#include "common/uplink/messages.h"
#include "common/uplink/names.h"
#include "common/uplink/spread.h"
#include "common/wire/errors.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view test_payload = "test";  // no answer begins so: the first byte is a version
constexpr Duration test_patience = seconds(10);
constexpr Duration server_check_period = milliseconds(500);

io::MqttOptions as_agent(io::MqttOptions options, const std::string& agent, const Duration& spread) {
  if (options.tls.on) options.crowd = [&spread] { return uplink::reconnect_spread(spread); };
  options.pong_timeout = std::max(options.pong_timeout, options.keep_alive);  // a ping cannot overtake a batch
  options.client_id = agent;
  if (options.user.empty()) options.user = agent;
  options.will = io::MqttWill{uplink::state_topic(agent), "offline", true};
  return options;
}

// Without the bits that pick the shard, so that each server gets agents of all shards.
ServerRing ring_for(const std::string& agent, std::vector<ServerName> servers) {
  return {std::move(servers), uplink::murmur2(agent) / uplink::shard_count};
}

// Only a warning, since a server may take the user name from the login instead.
std::string certificate_mismatch(const std::string& file, const std::string& agent) {
  const std::string name = file.empty() ? "" : io::certificate_name(file);
  if (name.empty() || name == agent) return {};
  return fmt::format("the certificate is for {0}, but id is {1}: use {1}.pem and {1}.key", name, agent);
}

}  // namespace

MqttUplink::MqttUplink(io::Loop& loop, io::MqttOptions options, std::vector<ServerName> servers,
                       const std::string& agent)
    : agent_(agent),
      wrong_certificate_(certificate_mismatch(options.tls.certificate_file, agent)),
      return_(static_cast<std::uint64_t>(io::boottime_now().value()) ^ static_cast<std::uint64_t>(::getpid()) << 40),
      alarm_(loop, [this] { check_server(); }),
      turn_(loop, [this] { return_begins(); }),
      hand_over_(loop,
                 [this] {
                   if (const auto ticket = std::exchange(unreported_, std::nullopt)) driver_->handed_over(*ticket);
                 }),
      link_(loop, as_agent(std::move(options), agent, spread_), ring_for(agent, std::move(servers)),
            {std::string(uplink::topics_topic), uplink::ack_topic(agent)}, handlers()) {}

io::MqttHandlers MqttUplink::handlers() {
  io::MqttHandlers made;
  made.connected = [this] { session_began(); };
  made.disconnected = [this](const std::string& reason) { session_failed(reason); };
  made.refused = [this](const std::string& which, const std::vector<std::string>&) {
    refused_ = which.empty() ? "" : "subscriptions: " + which;
  };
  made.message = [this](const io::MqttMessage& came) { message(came); };
  made.published = [this](std::uint64_t ticket, int reason) { published(ticket, reason); };
  return made;
}

void MqttUplink::start(Driver& driver) {
  driver_ = &driver;
  if (!wrong_certificate_.empty()) LOG(warning, "uplink: {}", wrong_certificate_);
  link_.start();
}

bool MqttUplink::use_servers(std::vector<ServerName> servers) {
  return link_.use(ring_for(agent_, std::move(servers)));
}

void MqttUplink::session_began() {
  LOG(info, "uplink connected to {}", link_.address());
  trouble_.clear();
  refused_.clear();
  failures_.clear();
  denied_ = false;
  connected_at_ = io::boottime_now();
  return_.connected(connected_at_);
  watch_.connected(connected_at_);
  silence_ = stall(connected_at_);
  send_test();
  awaits_test_ = test_ticket_ != 0;
  alarm_.wake_at(connected_at_ + server_check_period);
  driver_->connected();
}

void MqttUplink::send_test() {
  const auto test = link_.publish(uplink::ack_topic(agent_), as_bytes(test_payload));
  test_ticket_ = test ? *test : 0;
}

void MqttUplink::session_failed(const std::string& reason) {
  const bool was_connected = trouble_.empty();
  if (failures_.size() > link_.servers()) failures_.clear();  // DNS has changed
  if (std::exchange(failures_[link_.address()], reason) != reason)
    LOG(warning, "uplink: {}; retrying{}", reason, link_.servers() > 1 ? " with the next server" : "");
  trouble_.clear();
  for (const auto& [server, why] : failures_) trouble_.append(trouble_.empty() ? "" : "; ").append(why);
  if (trouble_.empty()) trouble_ = "disconnected";
  alarm_.wake_at(never);
  turn_.wake_at(never);
  held_list_.reset();
  unreported_.reset();
  if (!was_connected) return;
  return_.lost(io::boottime_now());
  driver_->disconnected();
}

void MqttUplink::published(std::uint64_t ticket, int reason) {
  watch_.taken(io::boottime_now(), ticket);
  const bool refused = reason >= mqtt::first_failure_reason;
  if (ticket == state_ticket_) denied_ = refused;
  if (ticket != test_ticket_) return driver_->handed_over(ticket);
  test_ticket_ = 0;
  if (!refused || !awaits_test_) return;
  LOG(info, "uplink: cannot check whether answers are delivered: the server does not let \"{}\" write to {}", agent_,
      uplink::ack_topic(agent_));
  awaits_test_ = false;
}

void MqttUplink::message(const io::MqttMessage& message) {
  const bool answers = message.topic == uplink::ack_topic(agent_);
  if (answers) awaits_test_ = false;
  if (as_text(message.payload) == test_payload) return;
  if (answers && !message.retained) note_answers(message.payload);
  if (message.topic == uplink::topics_topic) spread_ = uplink::spread_in(message.properties);
  if (message.topic == uplink::topics_topic && !message.retained) {
    watch_.listed(io::boottime_now());
    if (is_held(message)) return;
  }
  driver_->uplink_message(message.topic, message.payload, message.retained);
}

void MqttUplink::note_answers(Bytes payload) {
  uplink::Answers answers;
  if (!uplink::decode(payload, answers)) return;
  denied_ = false;
  const Instant now = io::boottime_now();
  const auto note = [&](const std::string& topic, std::int16_t code) {
    const auto error = static_cast<wire::ErrorCode>(code);
    watch_.answered(now, topic, std::string(wire::may_pass(error) ? wire::error_name(error) : ""));
  };
  for (const auto& each : answers.batches) note(each.batch.topic, each.error);
  for (const auto& each : answers.looks) note(each.topic, each.error);
}

bool MqttUplink::is_held(const io::MqttMessage& message) {
  list_came_at_ = io::boottime_now();
  if (return_.returns()) driver_->crowded(spread_);
  const Duration held = return_.hold(list_came_at_, spread_);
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
  driver_->uplink_message(std::string(uplink::topics_topic), uplink::encode(list), false);
}

// Why events do not flow although there is a connection.
std::string MqttUplink::stall(Instant now) const {
  if (denied_)
    return fmt::format(
        "the server does not let this agent publish as \"{}\": {}", agent_,
        wrong_certificate_.empty() ? "check uplink.user and the server's access list" : wrong_certificate_);
  if (awaits_test_ && now - connected_at_ >= test_patience)
    return fmt::format(
        "the server takes the subscription to {0}, but delivers nothing: let user \"{1}\" read it in its "
        "access list",
        uplink::ack_topic(agent_), agent_);
  if (const auto found = watch_.stall(now)) return found->why;
  const auto& earlier = watch_.unresolved();
  return earlier ? "no answer from this server yet; at the one before, " + earlier->why : "";
}

void MqttUplink::check_server() {
  const Instant now = io::boottime_now();
  std::string why = stall(now);
  if (watch_.needs_probe(now)) {
    send_test();
    if (test_ticket_ != 0) watch_.sent(now, test_ticket_, test_payload.size(), "");
  }
  if (watch_.gives_up(now, link_.servers())) {
    say_goodbye();
    const auto found = watch_.stall(now);
    return link_.move_on(fmt::format("{}: {}", link_.address(), why),
                         found && found->silent ? io::Culprit::path : io::Culprit::server);
  }
  if (!why.empty() && why != silence_) LOG(warning, "uplink: {}", why);
  silence_ = std::move(why);
  alarm_.wake_at(now + server_check_period);
}

void MqttUplink::say_goodbye() {
  auto told = link_.publish(uplink::state_topic(agent_), as_bytes("offline"), true);
  if (!told) LOG(debug, "uplink: {}", told.error().what);
}

bool MqttUplink::connected() const { return link_.connected(); }

Result<std::uint64_t> MqttUplink::publish(const std::string& topic, Bytes payload,
                                          std::optional<std::int32_t> partition, bool retain) {
  io::UserProperties properties;
  if (partition) properties.emplace_back("p", fmt::format("{}", *partition));
  const auto request = uplink::parse_up_topic(topic);
  if (request && !request->look && watch_.may_skip_puback(payload.size()))
    if (const auto ticket = publish_unconfirmed(topic, payload, properties)) {
      watch_.sent_without_puback(io::boottime_now(), *ticket, payload.size(), request->topic);
      return *ticket;
    }
  auto ticket = link_.publish(topic, payload, retain, properties);
  if (!ticket) return ticket;
  if (!request && topic == uplink::state_topic(agent_)) state_ticket_ = *ticket;
  watch_.sent(io::boottime_now(), *ticket, payload.size(), request ? request->topic : "");
  return ticket;
}

// The driver counts hand-overs, and expects each after publish() has returned.
std::optional<std::uint64_t> MqttUplink::publish_unconfirmed(const std::string& topic, Bytes payload,
                                                             const io::UserProperties& properties) {
  if (unreported_ || test_ticket_ != 0) return std::nullopt;
  unreported_ = link_.publish_unconfirmed(topic, payload, properties);
  if (unreported_) hand_over_.wake_at(io::boottime_now());
  return unreported_;
}

}  // namespace edgelog::agent
