#include "cloud-broker/adapters/listeners.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/config/quantity.h"
#include "common/net/tls_context.h"
#include "common/text/strings.h"

namespace edgelog::broker {

namespace {

constexpr const char* default_listen = "127.0.0.1:9092";
constexpr std::size_t listeners_max = 16, listener_name_bytes_max = 64;

bool is_listener_name(std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  };
  return !name.empty() && name.size() <= listener_name_bytes_max && std::ranges::all_of(name, allowed);
}

bool is_every_address(const std::string& host) { return host.empty() || host == "0.0.0.0" || host == "::"; }

Listeners::Port port_at(const config::Endpoint& where) {
  Listeners::Port port;
  port.entrance.host = where.host;
  port.entrance.port = where.port;
  port.settings.address.host = is_every_address(where.host) ? "" : where.host;
  port.settings.address.port = where.port;
  return port;
}

Result<Listeners::Port> read_open_port(const ListenerConfig& config) {
  const auto listen = config::parse_endpoint(config.listen.empty() ? default_listen : config.listen);
  if (!listen)
    return Error{Code::invalid, fmt::format(R"(listen: expected {}, such as "{}", got "{}")", listen.error().what,
                                            default_listen, config.listen)};
  Listeners::Port port = port_at(*listen);
  if (config.advertised.empty()) return port;
  const auto advertised = config::parse_endpoint(config.advertised);
  if (!advertised) return Error{Code::invalid, "advertised: " + advertised.error().what};
  port.settings.address = {{}, advertised->host, advertised->port};
  return port;
}

Result<Listeners::Port> read_guarded_port(std::string_view text) {
  const Error expected{
      Code::invalid,
      fmt::format("listeners: \"{}\": expected NAME=PROTOCOL://HOST:PORT, such as "
                  "public=sasl_ssl://0.0.0.0:9093; PROTOCOL is sasl_ssl, ssl, sasl_plaintext or plaintext",
                  text)};
  const std::size_t equals = text.find('='), slashes = text.find("://");
  if (slashes == std::string_view::npos || equals > slashes) return expected;
  const auto where = config::parse_endpoint(text.substr(slashes + 3));
  if (!where || !is_listener_name(text.substr(0, equals))) return expected;
  const std::string protocol = text::upper_case(text.substr(equals + 1, slashes - equals - 1));
  Listeners::Port port = port_at(*where);
  port.settings.address.listener = text.substr(0, equals);
  port.settings.sasl = protocol.starts_with("SASL_");
  port.settings.tls = protocol.ends_with("SSL");
  if (port.settings.protocol() != protocol) return expected;
  port.entrance.admission = port.settings.sasl  ? io::Admission::by_service
                            : port.settings.tls ? io::Admission::after_tls_handshake
                                                : io::Admission::at_once;
  return port;
}

Listeners::Port* find_port(Listeners& all, std::string_view name) {
  const auto found =
      std::ranges::find_if(all.ports, [&](const auto& each) { return each.settings.address.listener == name; });
  return found != all.ports.end() ? &*found : nullptr;
}

Status read_advertised(std::string_view text, Listeners& all) {
  const auto wrong = [&](std::string_view why) {
    return Error{Code::invalid, fmt::format("advertised_listeners: \"{}\": {}", text, why)};
  };
  const std::size_t equals = text.find('=');
  const auto where = config::parse_endpoint(text.substr(equals + 1));
  if (equals == 0 || equals == std::string_view::npos || !where || text.find("://") != std::string_view::npos)
    return wrong("expected NAME=HOST:PORT, such as public=log1.example.org:9093");
  if (is_every_address(where->host)) return wrong("expected a host that clients can connect to");
  Listeners::Port* const port = find_port(all, text.substr(0, equals));
  if (port == nullptr) return wrong("`listeners` has none of this name");
  port->settings.address.host = where->host;
  port->settings.address.port = where->port;
  return Ok{};
}

// Listeners with SASL share one context, and those that ask for certificates another.
Status load_certificates(const ListenerConfig& config, Listeners& all) {
  std::shared_ptr<io::TlsContext> for_passwords, for_certificates;
  for (auto& [settings, entrance] : all.ports) {
    if (!settings.tls) continue;
    const std::string& name = settings.address.listener;
    if (config.certificate_file.empty() || config.key_file.empty())
      return Error{Code::invalid, fmt::format("listener {} uses TLS: set tls.certificate_file and tls.key_file", name)};
    if (!settings.sasl && config.client_ca_file.empty())
      return Error{Code::invalid, fmt::format("listener {} knows its clients by their certificates: set "
                                              "tls.client_ca_file, or use sasl_ssl:// for passwords",
                                              name)};
    auto& context = settings.sasl ? for_passwords : for_certificates;
    const std::string ca_file = settings.sasl ? "" : config.client_ca_file;
    if (!context)
      context = io::make_tls({true, ca_file, config.certificate_file, config.key_file, {}, true}, io::TlsSide::server);
    if (const std::string& problem = context->reload(); !problem.empty())
      return Error{Code::invalid, "tls: " + problem};
    entrance.tls = context;
  }
  return Ok{};
}

}  // namespace

Result<Listeners> read_listeners(const ListenerConfig& config) {
  Listeners all;
  if (!config.listen.empty() || config.listeners.empty()) {
    auto open = TAKE(read_open_port(config));
    all.ports.push_back(std::move(open));
  } else if (!config.advertised.empty()) {
    return Error{Code::invalid, "advertised: it belongs to `listen`, which is not set; use advertised_listeners"};
  }
  if (config.listeners.size() > listeners_max)
    return Error{Code::invalid, fmt::format("listeners: expected at most {}", listeners_max)};
  for (const std::string& text : config.listeners) {
    auto port = TAKE(read_guarded_port(text));
    if (const std::string& name = port.settings.address.listener; find_port(all, name) != nullptr)
      return Error{Code::invalid, "listeners: two have the name " + name};
    all.ports.push_back(std::move(port));
  }
  for (const std::string& text : config.advertised_listeners) TRY(read_advertised(text, all));
  TRY(load_certificates(config, all));
  if (config.superuser_password_file.empty()) return all;
  auto password = config::read_secret(config.superuser_password_file);
  if (!password) return Error{password.error().code, "superuser_password_file: " + password.error().what};
  all.superuser_password = std::move(*password);
  return all;
}

std::vector<ListenerSettings> Listeners::guarded() const {
  std::vector<ListenerSettings> all;
  for (const Port& port : ports)
    if (&port != open()) all.push_back(port.settings);
  return all;
}

std::vector<io::Entrance> Listeners::entrances() const {
  std::vector<io::Entrance> all;
  for (const Port& port : ports) all.push_back(port.entrance);
  return all;
}

}  // namespace edgelog::broker
