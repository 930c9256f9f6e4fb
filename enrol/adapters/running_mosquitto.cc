#include "enrol/adapters/running_mosquitto.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "common/config/quantity.h"
#include "common/enrol/pki.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/mqtt/packets.h"
#include "common/net/exchange.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "enrol/adapters/conf_check.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

constexpr Duration answer_timeout = seconds(4);
constexpr std::chrono::milliseconds asking_period{100};

Address address_of(const Listener& listener) {
  const bool everywhere = listener.host.empty() || listener.host == "0.0.0.0";
  return {everywhere ? "127.0.0.1" : listener.host == "::" ? "::1" : listener.host, listener.port};
}

bool is_refusal(char reason) { return static_cast<std::uint8_t>(reason) >= mqtt::reason_failed; }

// One byte for each whole CONNACK and PUBACK. In both, it follows the fixed part, and a PUBACK leaves out a 0.
std::string reasons_in(std::string_view answer) {
  std::string reasons;
  for (;;) {
    const mqtt::Cut cut = mqtt::cut_packet(as_bytes(answer), answer.size());
    if (cut.result != mqtt::Cut::Result::packet) return reasons;
    const std::string_view body = as_text(cut.frame.body);
    const std::size_t at = cut.frame.type == mqtt::Type::connack ? 1 : 2;
    if (cut.frame.type == mqtt::Type::connack || cut.frame.type == mqtt::Type::puback)
      reasons += body.size() > at ? body[at] : '\0';
    answer.remove_prefix(cut.bytes);
  }
}

// The payload of the first PUBLISH; empty if there is none.
std::string_view retained_text_in(std::string_view answer) {
  for (;;) {
    const mqtt::Cut cut = mqtt::cut_packet(as_bytes(answer), answer.size());
    if (cut.result != mqtt::Cut::Result::packet) return {};
    if (mqtt::Publish publish;
        cut.frame.type == mqtt::Type::publish && mqtt::decode(cut.frame, mqtt::Version::v5, publish))
      return as_text(publish.payload);
    answer.remove_prefix(cut.bytes);
  }
}

void add_publication(Buffer& packets, std::uint16_t id, const std::string& topic, std::string_view retained = "") {
  mqtt::Publish publish;
  publish.qos = mqtt::Qos::at_least_once;
  publish.id = id;
  publish.topic = topic;
  publish.payload = as_bytes(retained);
  publish.retain = !retained.empty();
  mqtt::encode(publish, mqtt::Version::v5, packets);
}

std::string unused_client_id() { return fmt::format("{}-{}", supervisor_user, text::hex(random_bytes(4))); }

// The supervisor and other commands take the site's client id too, and each of them ends the connection before it.
Status disconnect_with_retries(const RunningMosquitto& mosquitto, const std::string& site, Duration timeout) {
  const Instant deadline = io::boottime_now() + timeout;
  Status status = mosquitto.disconnect(site);
  while (!status && status.error().code != Code::not_found && io::boottime_now() < deadline) {
    std::this_thread::sleep_for(asking_period);  // allow: sleep, so that the other one can finish
    status = mosquitto.disconnect(site);
  }
  return status;
}

}  // namespace

bool is_listening(const Listener& listener) {
  const auto answer =
      io::exchange(address_of(listener), {"", [](std::string_view) { return true; }, milliseconds(200)});
  return answer || answer.error().code == Code::closed;
}

Result<RunningMosquitto> RunningMosquitto::of_folder(const std::string& folder) {
  const std::string good = fmt::format("{}/{}", folder, good_conf_file);
  auto conf = TAKE(io::read_file(io::file_exists(good) ? good : folder + "/mosquitto.conf"));
  return RunningMosquitto(folder, std::move(conf));
}

// Logs in, sends the packets, and returns all that arrives until each publication among them is answered.
// Code::not_found: nothing listens.
Result<std::string> RunningMosquitto::converse(const std::string& client_id, const Buffer& packets,
                                               std::size_t publications) const {
  const auto listener = find_listener(conf_, false);
  if (!listener) return Error{Code::io, folder_ + "/mosquitto.conf has no listener without TLS"};
  const auto password = config::read_secret(folder_ + "/supervisor.password");
  if (!password) return Error{Code::io, password.error().what};
  mqtt::Connect connect;
  connect.client_id = client_id;
  connect.user = supervisor_user;
  connect.password = as_bytes(*password);
  Buffer login;
  mqtt::encode(connect, mqtt::Version::v5, login);
  const std::string request = fmt::format("{}{}", as_text(login), as_text(packets));
  const auto is_complete = [&](std::string_view answer) {
    const std::string reasons = reasons_in(answer);
    return reasons.size() > publications || (!reasons.empty() && is_refusal(reasons[0]));
  };
  const Address address = address_of(*listener);
  const auto answer = io::exchange(address, {request, is_complete, answer_timeout});
  if (answer) return *answer;
  const std::string problem =
      fmt::format("Mosquitto at {}: {}", text::host_and_port(address.host, address.port), answer.error().what);
  if (answer.error().code == Code::closed)
    return Error{Code::io,
                 problem + "; is it overloaded, is max_connections reached, or does another program have that port?"};
  if (std::ranges::none_of(listeners_of(conf_), is_listening)) return Error{Code::not_found, problem};
  return Error{Code::io, problem + "; if mosquitto.conf was changed, restart edgelog-mqtt"};
}

Result<Loaded> RunningMosquitto::loaded() const {
  const auto version = io::read_file(folder_ + "/version");
  if (!version) return Error{Code::io, version.error().what};
  Buffer packets;
  add_publication(packets, 1, version_topic(version->substr(0, version->find('\n'))));
  add_publication(packets, 2, version_topic("none"));
  const auto answer = converse(unused_client_id(), packets, 2);
  if (!answer && answer.error().code == Code::not_found) return Loaded::stopped;
  TRY(answer);
  const std::string reasons = reasons_in(*answer);
  if (std::ranges::none_of(reasons, is_refusal)) return Loaded::no_rules;
  return is_refusal(reasons[0]) || is_refusal(reasons[1]) ? Loaded::earlier : Loaded::current;
}

Status RunningMosquitto::await_current(Duration timeout, bool may_start) const {
  const Instant deadline = io::boottime_now() + timeout;
  auto state = loaded();
  const auto is_final = [&] {
    return state && (*state == Loaded::current || (*state == Loaded::stopped && !may_start));
  };
  while (!is_final() && io::boottime_now() < deadline) {
    std::this_thread::sleep_for(asking_period);  // allow: sleep, because Mosquitto does not announce a reload
    state = loaded();
  }
  TRY(state);
  if (*state == Loaded::current) return Ok{};
  if (*state == Loaded::stopped) return Error{Code::not_found, "Mosquitto does not run; start edgelog-mqtt"};
  if (*state == Loaded::no_rules)
    return Error{Code::io, "Mosquitto enforces no access rules, so sites can read each other; restart edgelog-mqtt"};
  return Error{Code::io, fmt::format("Mosquitto has not loaded the current files of {}; `journalctl -u edgelog-mqtt` "
                                     "says why. A Mosquitto that you start yourself needs SIGHUP",
                                     folder_)};
}

// The rules no longer let a revoked site's will pass. It is sent in its name, but only where the site was online.
Status RunningMosquitto::disconnect(const std::string& site) const {
  const std::string topic = site_state_topic(site);
  mqtt::Subscribe subscribe;
  subscribe.id = 1;
  subscribe.subscriptions.push_back({topic});
  Buffer question, will;
  mqtt::encode(subscribe, mqtt::Version::v5, question);
  add_publication(question, 2, version_topic("none"));  // its answer follows the retained state
  const auto state = TAKE(converse(unused_client_id(), question, 1));
  const bool online = retained_text_in(state) == "online";
  if (online) add_publication(will, 1, topic, "offline");
  const auto answer = TAKE(converse(site, will, online ? 1 : 0));
  if (!is_refusal(reasons_in(answer)[0])) return Ok{};
  return Error{Code::io, fmt::format("Mosquitto does not let {} log in", supervisor_user)};
}

Status confirm_access(const std::string& folder, Duration timeout, const std::string& site) {
  const auto mosquitto = RunningMosquitto::of_folder(folder);
  if (!mosquitto) return Error{Code::io, mosquitto.error().what};
  Status status = mosquitto->await_current(timeout);
  if (status && !site.empty()) status = disconnect_with_retries(*mosquitto, site, timeout);
  return !status && status.error().code == Code::not_found ? Ok{} : status;
}

}  // namespace edgelog::enrol
