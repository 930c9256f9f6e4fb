#include "edge-agent/adapters/inputs/login_gate.h"

#include <fmt/format.h>

#include <utility>

#include "common/io/process.h"
#include "common/mqtt/codec.h"
#include "common/mqtt/packets.h"
#include "common/text/host.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t gate_waiting_max = 1024;  // more are closed, and connect again
constexpr Duration gate_timeout = seconds(10), gate_retry_period = seconds(10);
constexpr Duration gate_open_time = seconds(3600);   // A server may count refused connections, and raise an alarm.
constexpr std::uint8_t gate_server_unavailable = 3;  // MQTT 3.1.1, 3.2.2.3

Buffer visit_without_login() {
  const std::string id = fmt::format("edgelogcheck{:08x}", io::random_seed() & 0xffff'ffff);
  mqtt::Connect hello;
  hello.level = 4;
  hello.client_id = id;
  Buffer packet;
  encode(hello, mqtt::Version::v311, packet);
  return packet;
}

}  // namespace

LoginGate::LoginGate(io::Loop& loop, Address server, std::shared_ptr<io::TlsContext> tls, io::Listener::Accepted pass)
    : server_(std::move(server)),
      pass_(std::move(pass)),
      link_(loop, link_handlers(), {.tls = std::move(tls), .reads_to_end = true}),
      alarm_(loop, [this] { step_ == Step::idle ? ask(Step::asks_loopback) : answered(Answer::none); }) {}

io::ByteLinkHandlers LoginGate::link_handlers() {
  io::ByteLinkHandlers out;
  out.opened = [this] { link_.send(visit_without_login()); };
  out.received = [this](Bytes data) -> std::size_t {
    const mqtt::Cut cut = mqtt::cut_packet(data, 1024);
    if (cut.result == mqtt::Cut::Result::incomplete) return 0;
    mqtt::Connack verdict;
    const bool is_verdict = cut.result == mqtt::Cut::Result::packet && cut.frame.type == mqtt::Type::connack &&
                            decode(cut.frame, mqtt::Version::v311, verdict) &&
                            verdict.reason != gate_server_unavailable;
    answered(!is_verdict ? Answer::none : verdict.reason == 0 ? Answer::accepted : Answer::refused);
    return data.size();
  };
  // That is no refusal: a container's port closes connections while its server starts.
  out.closed = [this](const std::string&) { answered(Answer::none); };
  return out;
}

void LoginGate::screen(std::unique_ptr<io::Stream> stream, const io::Listener::Hosts& hosts) {
  if (text::is_loopback(hosts.peer) || io::boottime_now() < open_until_[hosts.local])
    return pass_(std::move(stream), hosts);
  if (waiting_.size() < gate_waiting_max) waiting_.push_back({std::move(stream), hosts});
  if (step_ != Step::idle) return;
  local_ = hosts.local;
  ask(Step::asks_loopback);
}

void LoginGate::stop() {
  link_.close();
  alarm_.wake_at(never);
  waiting_.clear();
}

void LoginGate::ask(Step step) {
  step_ = step;
  link_.dial({step == Step::asks_loopback ? server_.host : local_, server_.port});
  alarm_.wake_at(io::boottime_now() + gate_timeout);
}

void LoginGate::answered(Answer answer) {
  if (answer == Answer::accepted) {
    Buffer goodbye;
    encode(mqtt::Disconnect{}, mqtt::Version::v311, goodbye);
    link_.send(goodbye);
    link_.flush();
  }
  link_.close();
  if (step_ == Step::asks_loopback && answer == Answer::accepted) return ask(Step::asks_network);
  const std::string server = text::host_and_port(server_.host, server_.port);
  if (answer == (step_ == Step::asks_loopback ? Answer::refused : Answer::accepted)) return decide("");
  if (step_ == Step::asks_loopback)
    return decide(server + " does not answer a check of its logins. Start it, or skip the check with anonymous = true");
  decide(
      fmt::format("{} admits anyone from localhost, so this input refuses other machines. Require logins there "
                  "(Mosquitto: allow_anonymous false, password_file), or set anonymous = true if devices have none",
                  server));
}

void LoginGate::decide(std::string problem) {
  const Instant now = io::boottime_now();
  const std::string local = local_;
  step_ = Step::idle;
  problem_ = std::move(problem);
  if (problem_.empty()) open_until_[local] = now + gate_open_time;
  alarm_.wake_at(problem_.empty() ? never : now + gate_retry_period);
  for (Waiting& one : std::exchange(waiting_, {}))
    if (problem_.empty() || one.hosts.local != local) screen(std::move(one.stream), one.hosts);
}

}  // namespace edgelog::agent
