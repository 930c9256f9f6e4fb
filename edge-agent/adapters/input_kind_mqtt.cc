// The kinds "mqtt", which subscribes at the site's server, and "mqtt-proxy", to which devices connect.
#include <fmt/format.h>

#include <algorithm>

#include "common/io/files.h"
#include "common/io/process.h"
#include "common/net/tls_context.h"
#include "common/text/host.h"
#include "edge-agent/adapters/input_kind.h"
#include "edge-agent/adapters/inputs/topic_probe.h"
#include "edge-agent/adapters/site_inputs.h"

namespace edgelog::agent {
namespace {

config::Endpoint read_endpoint(const config::Table& table, std::string_view key) {
  auto endpoint = config::parse_endpoint(table.text(key, ""));
  if (endpoint && (endpoint->port != 0 || key == "listen")) return std::move(*endpoint);
  table.refuse(key, key == "server" ? "HOST:PORT, or \"none\"" : "HOST:PORT");
  return {};
}

// A proxy shows its certificate to devices, a subscriber to the server.
void read_mqtt_tls(const config::Table& table, InputConfig& input) {
  const bool proxy = input.kind->listens;
  io::TlsOptions &server = input.server_tls, &listen = input.listen_tls, &own = proxy ? listen : server;
  if (proxy) listen.ca_file = table.file("client_ca_file");
  if (table.has("certificate_file") || table.has("key_file") || !listen.ca_file.empty()) {
    own.on = true;
    own.certificate_file = table.required_file("certificate_file");
    own.key_file = table.required_file("key_file");
  }
  server.ca_file = table.file("ca_file");
  server.on = table.boolean("tls", false) || server.on || !server.ca_file.empty();
  std::string problem = io::check_tls_files(listen, io::TlsSide::server);
  if (problem.starts_with("ca_file")) problem = fmt::format("client_{}", problem);
  if (problem.empty()) problem = io::check_tls_files(server);
  if (!problem.empty()) table.refuse(problem.substr(0, problem.find(' ')), fmt::format("a usable file: {}", problem));
}

// There is no way to open it without logins.
void read_own_server(const config::Table& table, InputConfig& input) {
  input.answers_itself = true;
  input.host = "none";
  input.port = 0;
  for (const char* key : {"user", "password", "password_file", "ca_file", "tls", "check_access"})
    if (table.has(key))  // A refusal of that key would quote the password.
      table.refuse("server", fmt::format("HOST:PORT, because {} is for the connection to a server; without one, remove "
                                         "it, and keep the devices' logins in users_file",
                                         key));
  input.users_file = table.file("users_file");
  if (input.users_file.empty())
    table.refuse("users_file", "the file of the devices' logins, which server = \"none\" needs");
  else if (const auto users = io::read_file(input.users_file); !users)
    table.refuse("users_file", fmt::format("a file that the agent's user can read, as `edgelog-agent listen` writes "
                                           "it: {}",
                                           users.error().what));
}

// Devices connect to the agent, and the agent to the site's server for each of them.
void read_proxy_settings(const config::Table& table, InputConfig& input) {
  read_mqtt_tls(table, input);
  for (const char* key : {"host", "port"})
    if (table.has(key)) table.refuse(key, "\"server\" instead, for kind \"mqtt-proxy\"");
  if (table.has("filters"))
    table.refuse("filters", "no filters for kind \"mqtt-proxy\": the mapping says what is an event");
  input.check_access = table.boolean("check_access", true);
  input.listen = read_endpoint(table, "listen");
  if (table.scalar("server") == config::Scalar(std::string("none"))) return read_own_server(table, input);
  if (table.has("users_file")) table.refuse("users_file", "server = \"none\" with it: a server checks logins itself");
  input.anonymous = table.boolean("anonymous", false);
  const config::Endpoint server = read_endpoint(table, "server");
  if (server.port == 0) return;
  input.host = server.host;
  input.port = server.port;
  if (input.listen.host == server.host && input.listen.port == server.port)
    table.refuse("listen", "another address than that of the server");
}

void read_subscriber_settings(const config::Table& table, InputConfig& input) {
  read_mqtt_tls(table, input);
  if (input.server_tls.on && !table.has("port")) input.port = 8883;
}

class OpenSubscriber final : public OpenInput {
 public:
  OpenSubscriber(const InputConfig& input, const InputPorts& ports)
      : OpenSubscriber({mqtt_server_of(input, ports.agent.id, ports.intake), input.filters, input.session_expiry},
                       input.name, ports) {}

  Status start() override {
    mqtt_.start();
    return Ok{};
  }
  void stop() override { mqtt_.stop(); }
  bool idle() const override { return !mqtt_.connected(); }
  void restore(const InputRows& rows) override { mqtt_.restore(rows); }
  void tend() override {
    if (probe_) probe_->tend(io::boottime_now());
    mqtt_.tend();
  }
  void watch(SiteCoverage& coverage) override { coverage.watch(name_, mqtt_); }
  // Its server stops collecting messages for it.
  void close() override {
    probe_.reset();
    mqtt_.subscribe_to({});
    mqtt_.stop();
  }
  MqttInput* subscriber() override { return &mqtt_; }
  TopicProbe* probe() override { return probe_.get(); }

 private:
  OpenSubscriber(const MqttInputOptions& options, std::string name, const InputPorts& ports)
      : name_(std::move(name)),
        mqtt_(ports.loop, options, ports.sessions, ports.intake, ports.driver),
        probe_(std::make_unique<TopicProbe>(ports.loop, options.server, ports.intake)) {
    ports.board.add(ports.intake, &mqtt_);
  }

  const std::string name_;
  MqttInput mqtt_;
  std::unique_ptr<TopicProbe> probe_;
};

// No upgrade refuses a running input. One without a server has logins, so it needs no exception if it gets a server.
bool needs_login_gate(const InputConfig& config, const InputPorts& ports) {
  const std::string &identity = ports.intake.options().identity, address = config.kind->address(config);
  if (config.answers_itself)
    ports.sessions.put(identity, {.server = address, .filters = {}, .dropped = {}, .checks_logins = true});
  const SessionNote* const note = ports.sessions.find(identity);
  if (note != nullptr && note->server == address && !note->checks_logins) return false;
  return text::is_loopback(config.host) && !config.anonymous && config.listen_tls.ca_file.empty();
}

MqttProxyOptions proxy_options_of(const InputConfig& config, const InputPorts& ports) {
  constexpr std::uint64_t other_files = 200;
  const std::uint64_t files_per_device = config.answers_itself ? 1 : 2;
  MqttProxyOptions options;
  options.host = config.listen.host;
  options.port = config.listen.port;
  options.tls = config.listen_tls;
  options.check_access = config.check_access;
  options.checks_logins = needs_login_gate(config, ports);
  options.users_file = config.users_file;
  options.store.has_subscribers = !config.answers_itself;
  options.store.bridged_path = ports.agent.data + "/bridged-" + ports.intake.options().identity + ".txt";
  options.server = mqtt_server_of(config, ports.agent.id, ports.intake);
  const std::uint64_t files = io::raise_open_files_limit();
  const std::uint64_t devices = (std::max(files, 2 * other_files) - other_files) / files_per_device;
  if (devices < options.connections_max) options.connections_max = static_cast<std::size_t>(devices);
  return options;
}

class OpenProxy final : public OpenInput {
 public:
  OpenProxy(const InputConfig& input, const InputPorts& ports)
      : name_(input.name), proxy_(ports.loop, proxy_options_of(input, ports), ports.intake, ports.driver) {
    ports.board.add(ports.intake, proxy_);
  }

  Status start() override { return proxy_.start(); }
  void stop() override { proxy_.stop(); }
  bool idle() const override { return proxy_.has_left(); }
  void restore(const InputRows& rows) override { proxy_.restore(rows); }
  void watch(SiteCoverage& coverage) override { coverage.watch(name_, proxy_); }
  MqttProxy* proxy() override { return &proxy_; }

 private:
  const std::string name_;
  MqttProxy proxy_;
};

}  // namespace

constexpr InputKind subscriber_kind{
    .name = "mqtt",
    .speaks_mqtt = true,
    .subscribes = true,
    .read_settings = read_subscriber_settings,
    .address = [](const InputConfig& input) { return fmt::format("{}:{}", input.host, input.port); },
    .open = open_input<OpenSubscriber>};

constexpr InputKind proxy_kind{
    .name = "mqtt-proxy",
    .speaks_mqtt = true,
    .listens = true,
    .read_settings = read_proxy_settings,
    .address =
        [](const InputConfig& input) { return fmt::format("proxy {}:{}", input.listen.host, input.listen.port); },
    .open = open_input<OpenProxy>};

}  // namespace edgelog::agent
