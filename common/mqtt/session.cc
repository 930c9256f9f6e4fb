#include "common/mqtt/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/mqtt/filter_ids.h"

namespace edgelog::mqtt {
namespace {

constexpr std::size_t packet_overhead_max = 160 << 10;  // header, topic, and properties of a PUBLISH
constexpr std::size_t in_flight_default = 20;           // what a server of MQTT 3.1.1 takes is not told: Mosquitto's
constexpr std::size_t kept_bytes_max = 1 << 20;         // of the send buffer, after a large packet
constexpr std::uint8_t retain_handling_never = 2 << 4, retain_as_published = 1 << 3;
constexpr std::uint8_t unacceptable_version_3 = 0x01, unsupported_version_5 = 0x84;

}  // namespace

Session::Session(SessionOptions options, SessionHandlers handlers)
    : options_(std::move(options)), handlers_(std::move(handlers)) {
  for (const auto& filter : options_.filters) subscribe(filter);
}

std::size_t Session::packet_bytes_max() const { return options_.payload_bytes_max + packet_overhead_max; }

template <class Packet>
void Session::send(const Packet& packet) {
  out_.clear();
  encode(packet, version_, out_);
  sent_at_ = now_;
  handlers_.send(out_);
  if (out_.capacity() > kept_bytes_max) Buffer().swap(out_);
}

void Session::opened(Instant now) {
  now_ = since_ = heard_at_ = now;
  end_ = {};
  for (std::deque<Taken>* all : {&acknowledged_, &unacknowledged_}) {
    for (const Taken& one : *all) taken_before_.insert_or_assign(one.id, one.digest);
    all->clear();
  }
  in_flight_.clear();
  asked_.clear();
  awaiting_snapshots_.clear();
  pings_.clear();
  weak_filter_.clear();
  subscriptions_.begin();
  skip_ = 0;
  awaits_pong_ = blocked_ = false;
  ask_again_at_ = never;
  phase_ = Phase::connecting;
  connect();
}

// Some servers of MQTT 3.1.1 answer a CONNECT of MQTT 5 by closing the connection.
std::string Session::closed() {
  std::string cause = accepted() ? subscriptions_.connection_ended() : "";
  if (phase_ == Phase::connecting && !spoke_5_ && !options_.only_version_5) {
    version_ = version_ == Version::v5 ? Version::v311 : Version::v5;
  }
  phase_ = Phase::closed;
  return cause;
}

void Session::connect() {
  Connect packet;
  packet.level = version_ == Version::v5 ? 5 : 4;
  packet.clean_start = options_.expiry.value() == 0;
  packet.keep_alive_s = static_cast<std::uint16_t>(to_millis(options_.keep_alive) / 1000);
  packet.client_id = options_.client_id;
  packet.will = options_.will;
  if (packet.will && !will_.qos_1) packet.will->qos = Qos::at_most_once;
  if (packet.will && !will_.retain) packet.will->retain = false;
  if (!options_.user.empty()) packet.user = options_.user;
  if (!options_.password.empty()) packet.password = as_bytes(options_.password);
  if (version_ == Version::v5) {
    packet.properties.session_expiry_s =
        static_cast<std::uint32_t>(std::min<std::int64_t>(to_millis(options_.expiry) / 1000, never_expires));
    packet.properties.receive_maximum = options_.receive_maximum;
    if (options_.refuse_larger) packet.properties.maximum_packet_size = static_cast<std::uint32_t>(packet_bytes_max());
  }
  send(packet);
}

std::uint16_t Session::next_id() {
  do {
    if (++last_id_ == 0) ++last_id_;
  } while (in_flight_.contains(last_id_) || asked_.contains(last_id_));
  return last_id_;
}

void Session::subscribe(const SessionOptions::Filter& filter) {
  filters_.emplace(filter.text, filter);
  std::erase(options_.former_filters, filter.text);
  if (subscriptions_.add(filter.text) && accepted()) send_subscribe({filter.text});
}

void Session::unsubscribe(const std::string& filter) {
  // The session at the server has it until an UNSUBSCRIBE arrives, on this connection or the next.
  if (filters_.erase(filter) > 0 && options_.expiry.value() > 0) options_.former_filters.push_back(filter);
  if (subscriptions_.remove(filter) && accepted()) send_unsubscribe({filter});
  tell_refused();
}

void Session::send_subscribe(std::vector<std::string> wanted) {
  // An optional filter must not cost the connection, nor count as refused.
  std::erase_if(wanted, [this](const std::string& text) {
    return filters_.at(text).optional && (subscriptions_.is_careful() || limits_.refusal_of(text) != 0);
  });
  for (std::vector<std::string>& group : subscriptions_.ask(wanted, limits_)) {
    std::map<std::uint32_t, std::vector<std::string>> by_id;  // an identifier belongs to a whole SUBSCRIBE
    for (std::string& text : group) {
      const SessionOptions::Filter& filter = filters_.at(text);
      const std::uint32_t id = identifies_ && filter.identified ? filter_id(text) | snapshot_id_bit : 0;
      if (id != 0 && filter.follows_retained) awaiting_snapshots_.insert(text);
      by_id[id].push_back(std::move(text));
    }
    for (auto& [id, texts] : by_id) send_subscribe(std::move(texts), id);
  }
  subscriptions_answered();
}

// With Retain As Published, a snapshot and a new retained message have the same flag. So such a filter is subscribed to
// twice, first for its snapshots and then for what follows, and the identifier tells them apart. Both need the option,
// because Mosquitto 2.0 changes only QoS and identifier of a subscription that it has.
void Session::send_subscribe(std::vector<std::string> group, std::uint32_t id) {
  Subscribe packet;
  packet.id = next_id();
  if (id != 0) add_subscription_id(packet.properties, id);
  for (const std::string& text : group) {
    const SessionOptions::Filter& filter = filters_.at(text);
    unsigned choice = static_cast<unsigned>(filter.qos);
    const bool follows = id != 0 && filter.follows_retained;
    if (follows) choice |= retain_as_published;
    if (version_ == Version::v5 && (!filter.retained || (follows && !is_snapshot_id(id))))
      choice |= retain_handling_never;
    packet.subscriptions.push_back({filter.text, static_cast<std::uint8_t>(choice)});
  }
  send(packet);
  asked_[packet.id] = std::move(group);
}

// A server that gives its snapshots no identifier must not make them look new. Only a new message has several.
bool Session::is_snapshot(const Publish& packet) const {
  if (!packet.retain) return false;
  const SubscriptionIds ids = subscription_ids(packet.properties);
  return ids.count == 0 || (ids.count == 1 && is_snapshot_id(ids.last));
}

void Session::subscriptions_answered() {
  if (!asked_.empty()) return;
  if (!subscriptions_.refused().empty()) ask_again_at_ = now_ + options_.refused_pause;
  if (std::exchange(phase_, Phase::ready) == Phase::subscribing) handlers_.subscribed(kept_);
  if (ready()) tell_refused();
}

std::string Session::shortfall() const {
  std::string text = limits_.shortfall(options_.expiry);
  if (weak_filter_.empty() || !limits_.qos_1) return text;
  return fmt::format("{}{}the server grants only QoS 0 for {}, so it keeps no such message for an absent client", text,
                     text.empty() ? "" : "; ", weak_filter_);
}

void Session::send_unsubscribe(const std::vector<std::string>& filters) {
  Unsubscribe packet;
  packet.id = next_id();
  packet.filters.assign(filters.begin(), filters.end());
  send(packet);
}

void Session::fail(std::string why) {
  end_ = {SessionEnd::Kind::broken, 0, std::move(why)};
  phase_ = Phase::closed;
}

std::size_t Session::received(Instant now, Bytes data) {
  now_ = heard_at_ = now;
  awaits_pong_ = blocked_ = false;
  std::size_t used = 0;
  const std::size_t packet_max = packet_bytes_max();
  while (phase_ != Phase::closed && used < data.size()) {
    const Bytes rest = data.subspan(used);
    if (skip_ > 0) {
      const std::size_t skipped = std::min(skip_, rest.size());
      skip_ -= skipped;
      used += skipped;
      continue;
    }
    const Cut cut = cut_packet(rest, packet_max);
    if (cut.result == Cut::Result::malformed) return fail("it sent what is no MQTT packet"), data.size();
    if (cut.result == Cut::Result::incomplete) break;
    if (cut.result == Cut::Result::too_large) {
      const std::size_t taken = take_large(rest.first(std::min(rest.size(), packet_max)), cut.bytes);
      if (taken == 0) break;
      used += taken;
      continue;
    }
    if (!handle(cut.frame)) break;
    used += cut.bytes;
  }
  return phase_ == Phase::closed ? data.size() : used;
}

// Its beginning has its topic, its id, and more payload than is taken: whoever gets it sees that it is too large.
std::size_t Session::take_large(Bytes data, std::size_t size) {
  if (data.size() < packet_bytes_max()) return 0;
  const Frame frame = beginning(data);
  if (frame.type != Type::publish) return fail("it sent a packet that is too large"), size;
  if (!handle(frame, size - data.size())) return 0;
  skip_ = size - data.size();
  return data.size();
}

// False: it is to be offered again.
bool Session::handle(const Frame& frame, std::size_t missing_bytes) {
  const auto with = [&](auto packet, auto&& act) {
    if (!decode(frame, version_, packet)) return fail(fmt::format("it sent a malformed {}", name(frame.type)));
    act(packet);
  };
  switch (frame.type) {
    case Type::publish: {
      Publish packet;
      if (decode(frame, version_, packet) && !packet.topic.empty() && packet.qos != Qos::exactly_once)
        return on_publish(packet, missing_bytes);
      fail("it sent a malformed PUBLISH");
      break;
    }
    case Type::connack: with(Connack{}, [this](const auto& packet) { on_connack(packet); }); break;
    case Type::suback: with(Suback{}, [this](const auto& packet) { on_suback(packet); }); break;
    case Type::puback: with(Puback{}, [this](const auto& packet) { answered(packet.id, packet.reason); }); break;
    case Type::disconnect:
      with(Disconnect{}, [this](const auto& packet) {
        std::string cause = subscriptions_.connection_ended();
        if (cause.empty()) cause = packet.properties.reason.value_or("");
        end_ = {SessionEnd::Kind::ended, packet.reason, std::move(cause)};
        phase_ = Phase::closed;
      });
      break;
    case Type::pingresp: on_pingresp(); break;
    case Type::unsuback: break;
    default: fail(fmt::format("it sent {}, which is the client's to send", name(frame.type))); break;
  }
  return true;
}

void Session::answered(std::uint16_t publish_id, std::uint8_t reason) {
  const auto sent = in_flight_.extract(publish_id);
  if (sent && handlers_.published) handlers_.published(sent.mapped(), reason);
}

void Session::ping(Ping what) {
  pings_.push_back(what);
  send(Pingreq{});
}

void Session::on_pingresp() {
  if (pings_.empty()) return;
  const Ping oldest = pings_.front();
  pings_.pop_front();
  answered(oldest.publish_id, oldest.reason);
}

void Session::on_connack(const Connack& packet) {
  if (phase_ != Phase::connecting) return fail("it answered CONNECT twice");
  if (packet.reason != 0) {
    const bool version = packet.reason == unacceptable_version_3 || packet.reason == unsupported_version_5;
    phase_ = Phase::closed;
    if (version && version_ == Version::v5 && !options_.only_version_5) {
      version_ = Version::v311;
      return void(end_ = {SessionEnd::Kind::other_terms});
    }
    if (options_.will && will_.weaken(packet.reason)) return void(end_ = {SessionEnd::Kind::other_terms});
    return void(end_ = {SessionEnd::Kind::refused, packet.reason, std::string(packet.properties.reason.value_or(""))});
  }
  spoke_5_ = spoke_5_ || version_ == Version::v5;
  kept_ = packet.session_present;
  if (!kept_) taken_before_.clear();
  limits_ = ServerLimits::from(packet.properties);
  identifies_ = version_ == Version::v5 && packet.properties.subscription_ids_available.value_or(1) != 0;
  in_flight_max_ =
      std::min(version_ == Version::v5 ? limits_.receive_maximum : in_flight_default, options_.in_flight_max);
  // The session is known by that id from now on.
  if (const auto& assigned = packet.properties.assigned_client_id; assigned && options_.client_id.empty())
    options_.client_id = *assigned;
  phase_ = Phase::subscribing;
  // The new filters come first, so that no message falls between them and the former ones. A server that ends the
  // connection at a SUBSCRIBE may have a limit on subscriptions, and needs the room.
  const bool needs_room = subscriptions_.is_careful();
  if (!needs_room) send_subscribe(subscriptions_.filters());
  if (kept_)
    for (const auto& group : limits_.subscribe_packets(options_.former_filters, options_.former_filters.size()))
      send_unsubscribe(group);
  if (needs_room) send_subscribe(subscriptions_.filters());
}

void Session::on_suback(const Suback& packet) {
  const auto question = asked_.extract(packet.id);
  if (!question) return;
  const std::vector<std::string>& asked = question.mapped();
  if (packet.reasons.size() != asked.size()) return fail("it answered another number of subscriptions");
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto filter = filters_.find(asked[i]);
    const bool optional = filter != filters_.end() && filter->second.optional;
    const int reason = std::to_integer<int>(packet.reasons[i]);
    if (reason == 0 && filter != filters_.end() && filter->second.qos != Qos::at_most_once) weak_filter_ = asked[i];
    subscriptions_.answered(asked[i], optional ? 0 : reason);
    const bool follows = awaiting_snapshots_.erase(asked[i]) > 0;
    if (reason >= reason_failed || filter == filters_.end()) continue;
    if (handlers_.granted) handlers_.granted(asked[i]);
    if (follows) send_subscribe({asked[i]}, filter_id(asked[i]));
  }
  subscriptions_answered();
}

void Session::tell_refused() {
  if (const auto news = subscriptions_.news(); news && handlers_.refused) handlers_.refused(*news);
}

// What comes a second time, and was taken when it came first, only waits for its acknowledgement. What the server sends
// again comes before everything new (MQTT 5, 4.6). A new message has the DUP flag too if the server had sent it in
// vain, and Mosquitto 2.0.11 has so many of those that their ids come round to the ones that were taken.
bool Session::on_publish(const Publish& packet, std::size_t missing_bytes) {
  const bool acknowledged = packet.qos != Qos::at_most_once;
  const bool may_come_again = acknowledged && options_.expiry.value() > 0;
  const std::uint64_t digest = may_come_again ? digest_of(packet.topic, packet.payload) : 0;
  const auto before = taken_before_.find(packet.id);
  const bool taken = may_come_again && packet.duplicate && before != taken_before_.end() && before->second == digest;
  if (acknowledged && !taken) taken_before_.clear();
  blocked_ = !taken && !handlers_.message(packet, packet.payload.size() + missing_bytes);
  if (blocked_) return false;
  since_ = now_;  // The answer to a SUBSCRIBE comes behind the queue, which a slow machine reads for long.
  ++messages_;
  if (!acknowledged) return true;
  taken_before_.erase(packet.id);
  unacknowledged_.push_back({messages_, packet.id, digest});
  return true;
}

void Session::acknowledge_through(std::uint64_t message) {
  if (phase_ == Phase::closed) return;
  out_.clear();
  while (!unacknowledged_.empty() && unacknowledged_.front().message <= message) {
    Puback packet;
    packet.id = unacknowledged_.front().id;
    encode(packet, version_, out_);
    acknowledged_.push_back(unacknowledged_.front());
    unacknowledged_.pop_front();
  }
  while (acknowledged_.size() > options_.receive_maximum.value_or(0)) acknowledged_.pop_front();
  if (!out_.empty()) handlers_.send(out_);
}

Result<std::uint64_t> Session::publish(std::string_view topic, Bytes payload, bool retain, Properties properties) {
  if (!ready()) return Error{Code::closed, fmt::format("publish {}: not connected", topic)};
  if (places() == 0) return Error{Code::full, fmt::format("publish {}: the send window is full", topic)};
  Publish packet;
  packet.qos = limits_.qos_1 ? Qos::at_least_once : Qos::at_most_once;
  packet.topic = topic;
  packet.payload = payload;
  packet.id = next_id();
  packet.retain = retain && limits_.retain;
  packet.properties = std::move(properties);
  in_flight_[packet.id] = ++last_ticket_;
  const bool fits = limits_.fits(topic, packet.properties.others.size(), payload.size());
  if (fits) send(packet);
  if (!fits || !limits_.qos_1) ping({packet.id, fits ? std::uint8_t{0} : reason::packet_too_large});
  return last_ticket_;
}

Result<std::uint64_t> Session::publish_unconfirmed(std::string_view topic, Bytes payload, Properties properties) {
  if (!ready()) return Error{Code::closed, fmt::format("publish {}: not connected", topic)};
  if (!limits_.fits(topic, properties.others.size(), payload.size()))
    return publish(topic, payload, false, std::move(properties));
  Publish packet;
  packet.qos = Qos::at_most_once;
  packet.topic = topic;
  packet.payload = payload;
  packet.properties = std::move(properties);
  send(packet);
  return ++last_ticket_;
}

void Session::say_goodbye() {
  if (phase_ != Phase::closed) send(Disconnect{});
  phase_ = Phase::closed;
}

void Session::tick(Instant now) {
  now_ = now;
  if (phase_ == Phase::closed) return;
  if (phase_ != Phase::ready) {
    if (now - since_ >= options_.answer_timeout)
      fail("no answer in time: check host and port, and whether a firewall is between");
    return;
  }
  if (now >= ask_again_at_) {
    ask_again_at_ = never;  // the last answer sets it again
    if (asked_.empty()) send_subscribe(subscriptions_.refused());
  }
  if (now < ping_due()) return;
  if (awaits_pong_ && !blocked_) return fail("the server does not answer any more");
  awaits_pong_ = true;
  pinged_at_ = now;
  ping({});
}

// The server wants to hear something within the keep-alive time, and so do we.
Instant Session::ping_due() const {
  const Duration half{std::min(options_.keep_alive, limits_.keep_alive.value_or(options_.keep_alive)).value() / 2};
  if (blocked_) return sent_at_ + half;
  return awaits_pong_ ? pinged_at_ + options_.pong_timeout : std::min(sent_at_, heard_at_) + half;
}

Instant Session::deadline() const {
  if (phase_ == Phase::closed) return never;
  if (phase_ != Phase::ready) return since_ + options_.answer_timeout;
  return std::min(ask_again_at_, ping_due());
}

}  // namespace edgelog::mqtt
