#include "common/mqtt/io/session_link.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/log.h"
#include "common/mqtt/io/mqtt_errors.h"
#include "common/net/dial_failure.h"

namespace edgelog::io {
namespace {

constexpr Duration leave_timeout = seconds(4);

mqtt::SessionOptions with_login(mqtt::SessionOptions session, const MqttOptions& server) {
  session.client_id = server.client_id;
  session.user = server.user;
  session.password = server.password;
  session.keep_alive = server.keep_alive;
  session.pong_timeout = server.pong_timeout;
  session.refused_pause = server.refused_pause;
  if (const auto& will = server.will)
    session.will = mqtt::Will{will->topic, as_bytes(will->payload), mqtt::Qos::at_least_once, will->retain, {}};
  return session;
}

}  // namespace

SessionLink::SessionLink(Loop& loop, MqttOptions server, mqtt::SessionOptions session, SessionLinkHandlers handlers)
    : server_(std::move(server)),
      handlers_(std::move(handlers)),
      session_(with_login(std::move(session), server_), session_handlers()),
      link_(loop,
            {.opened = [this] { dialled(); },
             .received = [this](Bytes bytes) { return receive(bytes); },
             .closed = [this](const std::string& reason) { lost(reason); }},
            {.unused_bytes_max = session_.packet_bytes_max(),
             .tls = make_tls(server_.tls),
             .address_timeout = server_.timeouts ? HandshakeTimeouts::total : ByteLinkOptions{}.address_timeout,
             .proxy = server_.proxy}),
      alarm_(loop, [this] { on_alarm(); }),
      redial_(loop, [this] { dial(); }),
      probe_(loop, server_.proxy),
      retry_(server_) {}

mqtt::SessionHandlers SessionLink::session_handlers() {
  mqtt::SessionHandlers out = handlers_.session;
  out.send = [this](Bytes packets) { link_.send(packets); };
  out.subscribed = [this](bool kept) {
    progress_ = Progress::subscribed;
    give_up_at_ = never;
    extended_deadline_ = {};
    retry_.ready(boottime_now());
    if (server_.timeouts) server_.timeouts->succeeded(Duration{0});
    if (const std::string lacks = session_.shortfall(); std::exchange(shortfall_, lacks) != lacks && !lacks.empty())
      LOG(warning, "{}: {}", address_of(server_), lacks);
    handlers_.session.subscribed(kept);
  };
  return out;
}

void SessionLink::start() {
  if (const auto warning = clear_text_password(server_); !warning.empty()) LOG(warning, "{}", warning);
  dial();
}

void SessionLink::dial() {
  progress_ = Progress::dialling;
  link_.dial({server_.host, server_.port});
  if (server_.timeouts) alarm_.wake_at(boottime_now() + server_.timeouts->dial());
}

void SessionLink::dialled() {
  if (retry_.head_start() == Duration{0}) return begin_handshake();
  progress_ = Progress::yielding;
  link_.pause();  // A read would begin the TLS handshake.
  alarm_.wake_at(boottime_now() + retry_.head_start());
}

void SessionLink::begin_handshake() {
  const Instant now = boottime_now();
  progress_ = Progress::reached;
  give_up_at_ = retry_.give_up_at(now);
  extended_deadline_ = retry_.extended_deadline(now);
  session_.opened(now);
  check_session();
  if (link_.paused()) link_.read_on();
}

void SessionLink::close() {
  if (std::exchange(closed_, true)) return;
  session_.say_goodbye();
  link_.flush();
  link_.close();
  probe_.cancel();
  alarm_.wake_at(never);
  redial_.wake_at(never);
}

void SessionLink::leave() {
  if (!session_.accepted()) return close();
  closed_ = leaving_ = true;
  session_.say_goodbye();
  alarm_.wake_at(boottime_now() + leave_timeout);
  link_.flush();
  link_.read_on();  // The closed session discards what comes, and the server keeps it.
}

void SessionLink::connect_again() {
  constexpr std::array disconnect{std::byte{0xe0}, std::byte{0}};  // the same in MQTT 3.1.1 and 5
  link_.send(disconnect);
}

std::size_t SessionLink::receive(Bytes bytes) {
  const std::size_t used = session_.received(boottime_now(), bytes);
  if (closed_) return used;
  if (session_.blocked()) link_.pause();
  handlers_.received();
  check_session();
  return used;
}

void SessionLink::check_session() {
  using Kind = mqtt::SessionEnd::Kind;
  const mqtt::SessionEnd end = session_.end();
  if (end.kind == Kind::none) {
    // The deadline moves with each packet; an early alarm costs less than setting it each time.
    alarm_at_ = std::min({alarm_at_, std::max(session_.deadline(), extended_deadline_), give_up_at_});
    return alarm_.wake_at(alarm_at_);
  }
  link_.close();
  alarm_.wake_at(alarm_at_ = never);
  switch (end.kind) {
    case Kind::other_terms: return dial();
    case Kind::refused: return retry_later(with_detail(connect_refused(server_, end.code), end.why));
    case Kind::ended: return retry_later(with_detail(session_ended(server_, end.code), end.why));
    default:  // a server that accepts a connection and then stalls is busy with other handshakes
      return retry_later(not_connected(server_, end.why),
                         progress_ == Progress::subscribed ? Culprit::path : Culprit::server);
  }
}

void SessionLink::lost(const std::string& reason) {
  leaving_ = false;
  if (closed_) return;
  alarm_.wake_at(alarm_at_ = never);
  give_up_at_ = never;
  const bool accepted = session_.accepted();
  if (const std::string cause = session_.closed(); !cause.empty()) return retry_later(not_connected(server_, cause));
  if (accepted)
    return retry_later(retry_.lost(boottime_now()), reason == broken_by_network ? Culprit::path : Culprit::server);
  // A probe would wait as long again, or add a handshake at a server that is swamped.
  if (dial_failure(reason) == DialFailure::timed_out) return retry_later(retry_.failed(no_answer), Culprit::path);
  const bool host_answered = progress_ == Progress::reached || dial_failure(reason) == DialFailure::refused;
  probe_.start({server_.host, server_.port}, server_.tls, [this, host_answered](const std::string& why) {
    if (!why.empty()) session_.prefer_version_5();  // the version was not the cause
    retry_later(retry_.failed(why), host_answered ? Culprit::server : Culprit::path);
  });
}

void SessionLink::retry_later(const std::string& why, Culprit culprit) {
  give_up_at_ = never;
  redial_.wake_at(retry_.over(boottime_now(), culprit));
  handlers_.disconnected(why);
}

void SessionLink::on_alarm() {
  if (std::exchange(leaving_, false))
    LOG(warning, "{}: the server has not ended the connection in time; it may send its last messages again",
        address_of(server_));
  if (closed_) return link_.close();
  alarm_at_ = never;
  if (progress_ == Progress::yielding) return begin_handshake();
  if (progress_ == Progress::dialling && server_.timeouts) {
    server_.timeouts->timed_out();
    link_.close();
    return retry_later(retry_.failed(no_answer), Culprit::path);
  }
  if (boottime_now() >= give_up_at_) {
    link_.close();
    session_.closed();
    return retry_later(not_connected(server_, slow_handshake));
  }
  if (boottime_now() >= extended_deadline_) session_.tick(boottime_now());
  check_session();
}

}  // namespace edgelog::io
