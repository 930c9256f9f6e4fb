#include "common/mqtt/io/mqtt_errors.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/text/host.h"

namespace edgelog::io {
namespace {

struct Reason {
  int code;
  const char* text;
};

constexpr std::array connect_reasons{
    Reason{0x01, "it does not speak MQTT 5: use a newer server"},
    Reason{0x02, "it does not accept this client id"},
    Reason{0x03, "it is unavailable"},
    Reason{0x84, "it does not speak MQTT 5: use a newer server"},
    Reason{0x85, "it does not accept this client id"},
    Reason{0x88, "it is unavailable"},
    Reason{0x89, "it is busy"},
    Reason{0x8A, "this client is banned"},
    Reason{0x8C, "it wants another method of authentication"},
    Reason{0x90, "it does not allow the topic of the will: check its access list"},
    Reason{0x95, "the packet is too large"},
    Reason{0x97, "a quota is exceeded"},
    Reason{0x9A, "it does not keep retained messages: allow them there"},
    Reason{0x9B, "it does not support QoS 1: allow it there"},
    Reason{0x9C, "use another server"},
    Reason{0x9D, "the server has moved"},
    Reason{0x9F, "too many connections a second"},
};
constexpr std::array session_reasons{
    Reason{0x00, "it gave no reason: see its log"},
    Reason{0x81, "it found a packet malformed: see its log"},
    Reason{0x82, "it saw a protocol error: see its log"},
    Reason{0x83, "it cannot handle what this client sent: see its log"},
    Reason{0x87, "not authorised any more: check the user's rights"},
    Reason{0x89, "it is busy"},
    Reason{0x8B, "it shuts down"},
    Reason{0x8D, "it heard nothing within the keep-alive time"},
    Reason{0x8F, "it does not accept a topic filter"},
    Reason{0x90, "it does not accept a topic's name"},
    Reason{0x93, "it got more messages at once than it takes"},
    Reason{0x95, "a message was too large: raise its max_packet_size"},
    Reason{0x96, "too many messages a second"},
    Reason{0x97, "a quota is exceeded"},
    Reason{0x98, "an administrator closed the connection"},
    Reason{0x9A, "it does not keep retained messages: allow them there"},
    Reason{0x9B, "it does not support QoS 1: allow it there"},
    Reason{0x9C, "use another server"},
    Reason{0x9E, "it has no shared subscriptions"},
    Reason{0xA0, "the connection reached its maximum age"},
    Reason{0xA2, "it has no wildcard subscriptions"},
    Reason{0x9D, "the server has moved"},
    Reason{0x9F, "too many connections a second"},
};

template <std::size_t size>
std::string text_of(const std::array<Reason, size>& reasons, int code) {
  const auto found = std::find_if(reasons.begin(), reasons.end(), [&](const Reason& r) { return r.code == code; });
  return found != reasons.end() ? found->text : fmt::format("reason {:#x}", code);
}

bool is_login(int code) { return code == 0x04 || code == 0x05 || code == 0x86 || code == 0x87; }

}  // namespace

std::string address_of(const MqttOptions& options) {
  return fmt::format("{}://{}", options.tls.on ? "mqtts" : "mqtt", text::host_and_port(options.host, options.port));
}

std::string connect_refused(const MqttOptions& options, int code) {
  const std::string address = address_of(options);
  if (!is_login(code)) return fmt::format("{} refused the connection: {}", address, text_of(connect_reasons, code));
  if (options.user.empty()) return fmt::format("{} refused a client without user name: set user and password", address);
  return fmt::format("{} refused user \"{}\": wrong user name or password", address, options.user);
}

std::string session_ended(const MqttOptions& options, int reason) {
  constexpr int taken_over = 0x8E;
  const std::string address = address_of(options);
  if (reason == taken_over)
    return fmt::format("{} ended the session: another client uses the id \"{}\"; give each its own", address,
                       options.client_id);
  return fmt::format("{} ended the session: {}", address, text_of(session_reasons, reason));
}

std::string with_detail(std::string sentence, std::string_view detail) {
  constexpr std::size_t detail_bytes_max = 200;
  if (detail.empty()) return sentence;
  std::string shown(detail.substr(0, detail_bytes_max));
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
  return fmt::format("{} ({})", sentence, shown);
}

std::string sessions_cut(const MqttOptions& options) {
  return fmt::format(
      "{}: each session ends at once, without a reason: either a firewall or proxy cuts the connection, or "
      "another client uses the id \"{}\"; the server's log tells which",
      address_of(options), options.client_id);
}

std::string clear_text_password(const MqttOptions& options) {
  if (options.tls.on || options.password.empty() || text::is_loopback(options.host)) return {};
  return fmt::format(
      "{}: the password of user \"{}\" crosses the network unencrypted: use TLS, beginning with a CA file",
      address_of(options), options.user);
}

std::string not_connected(const MqttOptions& options, const std::string& why) {
  return fmt::format("{}: {}", address_of(options), why);
}

}  // namespace edgelog::io
