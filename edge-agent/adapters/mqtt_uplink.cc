#include "edge-agent/adapters/mqtt_uplink.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "common/base/log.h"
#include "common/mqtt/packets.h"
#include "common/mqtt/subscriptions.h"
#include "common/net/certificate.h"
#include "common/uplink/documents.h"
#include "common/uplink/messages.h"
#include "common/uplink/names.h"
#include "common/uplink/spread.h"
#include "common/wire/errors.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view test_payload = "test";  // no answer begins so: the first byte is a version
constexpr Duration uplink_test_timeout = seconds(10);
constexpr Duration server_check_period = milliseconds(500);
constexpr int tests_cut_off_max = 2;
constexpr Duration guess_lifetime = seconds(3600);
// A batch's MQTT topic has the agent's id and a Kafka topic, which have 64 and 249 bytes at most.
constexpr std::size_t publish_overhead_max = 400;

io::MqttOptions as_agent(io::MqttOptions options, const std::string& agent, const Duration& spread) {
  if (options.tls.on) options.reconnect_spread = [&spread] { return uplink::reconnect_spread(spread); };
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
                   if (const auto ticket = std::exchange(unreported_, std::nullopt))
                     driver_->handed_over(*ticket, false);
                 }),
      link_(loop, as_agent(std::move(options), agent, spread_), ring_for(agent, std::move(servers)),
            {uplink::ack_topic(agent)}, handlers()) {}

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
  refusals_.clear();
  const std::size_t announced = std::max(link_.limits().packet_bytes_max, 2 * publish_overhead_max);
  payload_bytes_max_ = static_cast<std::int32_t>(std::min(announced - publish_overhead_max, guess_.begin_session()));
  connected_at_ = io::boottime_now();
  ask_again_at_ = connected_at_ + link_.round_trip();
  return_.connected(connected_at_);
  watch_.connected(connected_at_);
  update_link();
  silence_ = stall(connected_at_);
  send_test();
  awaits_test_ = test_ticket_ != 0;
  alarm_.wake_at(connected_at_ + server_check_period);
  driver_->connected();
}

// The handshake gives a round trip before any PUBACK does.
void MqttUplink::update_link() {
  uplink::LinkFigures figures = driver_->link().estimate();
  figures.round_trip = std::max(figures.round_trip, link_.round_trip());
  watch_.set_link(figures);
}

void MqttUplink::send_test() {
  if (tests_cut_off_ >= tests_cut_off_max) return;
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
  note_cut_off();
  return_.lost(io::boottime_now());
  driver_->disconnected();
}

// What was under way may be the reason why the server ended the connection. A flapping link nearly always cuts off a
// piece, so those are suspect only until one of their size has passed.
void MqttUplink::note_cut_off() {
  std::size_t largest = 0;
  for (const auto& [ticket, publish] : std::exchange(untaken_, {}))
    if (!publish.is_piece || publish.bytes > largest_piece_taken_) largest = std::max(largest, publish.bytes);
  guess_.cut_off(largest);
  const bool at_the_start = std::exchange(test_ticket_, 0) != 0 && awaits_test_;
  if (at_the_start && ++tests_cut_off_ == tests_cut_off_max)
    LOG(info, "uplink: cannot check whether answers are delivered: the connection ends when \"{}\" writes to {}",
        agent_, uplink::ack_topic(agent_));
}

void MqttUplink::note_outcome(std::uint64_t ticket, int reason) {
  const auto found = untaken_.extract(ticket);
  if (!found) return;
  const auto& [subject, bytes, is_piece] = found.mapped();
  if (reason < mqtt::first_failure_reason) {
    refusals_.erase(subject);
    if (is_piece) largest_piece_taken_ = std::max(largest_piece_taken_, bytes);
    return guess_.taken(bytes);
  }
  refusals_[subject] = fmt::format("the server refuses messages for {} ({})", subject, mqtt::refusal_text(reason));
  const bool unannounced = reason == mqtt::reason::packet_too_large && std::cmp_less_equal(bytes, payload_bytes_max_);
  if (unannounced && guess_.refused(bytes)) redial(refusals_[subject], io::Culprit::path);
}

// The session ends by our choice, so what is under way is under no suspicion.
void MqttUplink::redial(const std::string& why, io::Culprit culprit) {
  untaken_.clear();
  test_ticket_ = 0;
  say_offline({});
  link_.move_on(fmt::format("{}: {}", link_.address(), why), culprit);
}

void MqttUplink::published(std::uint64_t ticket, int reason) {
  note_outcome(ticket, reason);
  if (!link_.connected()) return;
  watch_.taken(io::boottime_now(), ticket);
  const bool refused = reason >= mqtt::first_failure_reason;
  if (ticket == state_ticket_) denied_ = refused;
  if (ticket != test_ticket_) return driver_->handed_over(ticket, !refused && link_.limits().qos_1);
  test_ticket_ = 0;
  tests_cut_off_ = 0;
  if (!refused || !awaits_test_) return;
  LOG(info, "uplink: cannot check whether answers are delivered: the server does not let \"{}\" write to {}", agent_,
      uplink::ack_topic(agent_));
  awaits_test_ = false;
}

void MqttUplink::message(const io::MqttMessage& message) {
  if (message.topic != uplink::ack_topic(agent_)) return;
  awaits_test_ = false;
  if (message.retained || as_text(message.payload) == test_payload) return;
  if (uplink::SiteList own; uplink::decode(message.payload, own)) {
    if (!driver_->question_answered(own)) return;
    spread_ = uplink::bounded_spread(own.spread_ms);
    list_came(uplink::as_topic_list(own));
  } else {
    note_answers(message.payload);
    driver_->uplink_message(message.payload);
  }
}

void MqttUplink::note_answers(Bytes payload) {
  uplink::Answers answers;
  if (!uplink::decode(payload, answers)) return;
  denied_ = false;
  refusals_.erase(uplink::state_topic(agent_));
  const Instant now = io::boottime_now();
  const auto note = [&](const std::string& topic, std::int16_t code) {
    refusals_.erase(topic);
    const auto error = static_cast<wire::ErrorCode>(code);
    watch_.answered(now, topic, std::string(wire::may_pass(error) ? wire::error_name(error) : ""));
  };
  for (const auto& each : answers.batches) note(each.batch.topic, each.error);
  for (const auto& each : answers.looks) note(each.topic, each.error);
}

void MqttUplink::list_came(uplink::TopicList list) {
  list_came_at_ = io::boottime_now();
  watch_.listed(list_came_at_);
  if (return_.returns()) driver_->crowded(spread_);
  const Duration held = return_.hold(list_came_at_, spread_);
  held_list_ = std::move(list);
  if (held == Duration{0} || link_.has_danger()) return return_begins();
  turn_.wake_at(list_came_at_ + held);
}

void MqttUplink::set_danger(std::optional<Instant> raised_at) {
  link_.set_danger(raised_at);
  if (raised_at && held_list_) turn_.wake_at(io::boottime_now());
}

// A site with a danger may be back before the gateway, which then misses its question. Each pause is twice the last.
void MqttUplink::ask_again(Instant now) {
  if (!link_.has_danger() || !return_.returns() || now < ask_again_at_ + link_.round_trip()) return;
  ask_again_at_ = now + (now - connected_at_);
  driver_->publish_heartbeat();
}

void MqttUplink::return_begins() {
  auto list = std::exchange(held_list_, std::nullopt);
  if (!list) return;
  return_.skip();
  list->gateway_time = list->gateway_time + (io::boottime_now() - list_came_at_);
  driver_->listed(*list);
}

// Why events do not flow although there is a connection.
std::string MqttUplink::stall(Instant now) const {
  if (denied_)
    return fmt::format(
        "the server does not let this agent publish as \"{}\": {}", agent_,
        wrong_certificate_.empty() ? "check uplink.user and the server's access list" : wrong_certificate_);
  if (!refusals_.empty()) return refusals_.begin()->second;
  if (awaits_test_ && now >= connected_at_ + uplink_test_timeout + link_.round_trip())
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
  const io::Transfer transfer = link_.transfer();
  update_link();
  watch_.transferred(now, transfer.delivered, transfer.waiting);
  if (guess_.is_in_force() && now - connected_at_ >= guess_lifetime)
    return redial("trying whether the server takes larger messages by now", io::Culprit::path);
  if (link_.needs_smaller_packets()) {
    link_.discard_unsent();
    return redial("large packets do not get through, but small ones do", io::Culprit::path);
  }
  if (watch_.is_clogged(now, driver_->bytes_before_urgent())) {
    link_.discard_unsent();
    return redial("the link has become slow, and an urgent event waits behind earlier ones", io::Culprit::path);
  }
  watch_.forgive(now);
  std::string why = stall(now);
  if (watch_.needs_probe(now)) {
    send_test();
    if (test_ticket_ != 0) watch_.sent(now, test_ticket_, test_payload.size(), "");
  }
  ask_again(now);
  // A server that takes our bytes while its fleet returns is only busy, and a new connection would add to its work.
  const bool busy = now < link_.crowded_until() && transfer.waiting == 0;
  if (!busy && watch_.gives_up(now, link_.servers())) {
    const auto found = watch_.stall(now);
    return redial(why, found && found->silent ? io::Culprit::path : io::Culprit::server);
  }
  if (!why.empty() && why != silence_) LOG(warning, "uplink: {}", why);
  silence_ = std::move(why);
  alarm_.wake_at(now + server_check_period);
}

void MqttUplink::say_goodbye() { say_offline(uplink::goodbye_properties()); }

// The DISCONNECT that follows suppresses the will. So if the send window is full, the goodbye goes at QoS 0, which
// needs no place.
void MqttUplink::say_offline(const uplink::Properties& properties) {
  if (said_goodbye_) return;
  const std::string topic = uplink::state_topic(agent_);
  const auto told = link_.publish(topic, as_bytes("offline"), true, properties);
  said_goodbye_ = told || link_.publish_unconfirmed(topic, as_bytes("offline"), properties, true);
  if (!said_goodbye_) LOG(debug, "uplink: {}", told.error().what);
}

bool MqttUplink::connected() const { return link_.connected(); }

Result<std::uint64_t> MqttUplink::publish(const std::string& topic, Bytes payload,
                                          std::optional<std::int32_t> partition, bool retain) {
  io::UserProperties properties;
  if (partition) properties.emplace_back("p", fmt::format("{}", *partition));
  const auto request = uplink::parse_up_topic(topic);
  if (request && !request->look && watch_.may_skip_puback(payload.size()))
    if (const auto unconfirmed = publish_unconfirmed(topic, payload, properties)) {
      watch_.sent_without_puback(io::boottime_now(), *unconfirmed, payload.size(), request->topic);
      return *unconfirmed;
    }
  const auto piece = request && request->look ? uplink::piece_in(payload) : std::nullopt;
  const bool needs_answer = request && (!piece || piece->is_last());
  auto ticket = publish_confirmed(topic, payload, properties, retain, needs_answer ? request->topic : "");
  if (ticket && piece) untaken_[*ticket] = {request->topic, payload.size(), true};
  return ticket;
}

Result<std::uint64_t> MqttUplink::announce(const std::string& topic, Bytes payload,
                                           const uplink::Properties& properties, bool retain) {
  auto ticket = publish_confirmed(topic, payload, properties, retain, "");
  if (ticket) said_goodbye_ = false;
  if (ticket && topic == uplink::state_topic(agent_)) state_ticket_ = *ticket;
  if (ticket && uplink::question_in(properties)) watch_.asked(*ticket);
  return ticket;
}

// `stream`: the one for which a gateway must answer; empty if there is none.
Result<std::uint64_t> MqttUplink::publish_confirmed(const std::string& topic, Bytes payload,
                                                    const io::UserProperties& properties, bool retain,
                                                    const std::string& stream) {
  auto ticket = link_.publish(topic, payload, retain, properties);
  if (!ticket) return ticket;
  untaken_[*ticket] = {stream.empty() ? topic : stream, payload.size()};
  watch_.sent(io::boottime_now(), *ticket, payload.size(), stream);
  return ticket;
}

// The driver counts hand-overs, and expects each after publish() has returned.
std::optional<std::uint64_t> MqttUplink::publish_unconfirmed(const std::string& topic, Bytes payload,
                                                             const io::UserProperties& properties) {
  if (unreported_ || test_ticket_ != 0 || tests_cut_off_ >= tests_cut_off_max) return std::nullopt;
  unreported_ = link_.publish_unconfirmed(topic, payload, properties);
  if (unreported_) hand_over_.wake_at(io::boottime_now());
  return unreported_;
}

}  // namespace edgelog::agent
