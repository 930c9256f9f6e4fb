#include "enrol/commands/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/config/quantity.h"
#include "common/io/files.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "enrol/adapters/conf_check.h"
#include "enrol/adapters/running_mosquitto.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

constexpr std::size_t hosts_max = 32;

Result<config::Endpoint> endpoint_flag(const Arguments& arguments, const std::string& flag) {
  const bool only_port = flag.ends_with("port");
  auto endpoint = config::parse_endpoint((only_port ? "host:" : "") + arguments.text(flag));
  if (endpoint && endpoint->port != 0) return endpoint;
  return Error{Code::invalid, fmt::format("--{}: expected {}, got \"{}\"", flag, only_port ? "1 to 65535" : "HOST:PORT",
                                          arguments.text(flag))};
}

Result<std::vector<std::string>> read_hosts(const Arguments& arguments, const std::string& host) {
  std::vector<std::string> hosts = text::split(arguments.text("names"), ',');
  hosts.insert(hosts.begin(), host);
  for (std::string& name : hosts) {
    const auto canonical = canonical_host(name);
    if (!canonical || host.starts_with('*') || hosts.size() > hosts_max)
      return Error{Code::invalid, fmt::format("expected up to {} host names or IP addresses (without leading zeros), "
                                              "got \"{}\"",
                                              hosts_max, name)};
    name = *canonical;
  }
  return hosts;
}

// 0 if the register does not name this server.
std::uint16_t announced_mqtt_port(ServerFolder& home) {
  std::uint16_t port = 0;
  std::ignore = home.locked([&](const Register& known) {  // settling reports a register that cannot be read
    for (const Server& server : known.servers())
      if (const auto mqtt = config::parse_endpoint(server.mqtt); mqtt && server.address == home.address())
        port = mqtt->port;
    return Ok{};
  });
  return port;
}

// Neither program opens a port while it runs, and sites must not hear of one that is closed.
Error must_stop(std::string_view flag, std::string_view service) {
  return {Code::invalid, fmt::format("--{0}: {1} opens a new port only when it starts. Nothing was changed. Run `sudo "
                                     "systemctl stop {1}`, then this command, then `sudo systemctl start {1}`",
                                     flag, service)};
}

Error port_taken(std::string_view flag, std::uint16_t port) {
  return {Code::invalid, fmt::format("--{}: port {} is in use for something else; choose another", flag, port)};
}

Status check_service_port(const ServerFolder& earlier, std::uint16_t port) {
  if (port == earlier.ports()[0]) return Ok{};
  if (is_listening({"", earlier.ports()[0]})) return must_stop("port", "edgelog-enrol");
  if (is_listening({"", port})) return port_taken("port", port);
  return Ok{};
}

Status check_gateway_listener(const std::string& conf, const Listener& wanted, const std::string& path) {
  const auto same = [&](const Listener& listener) {
    return !listener.has_tls() && listener.port == wanted.port && listener.host == wanted.host;
  };
  if (std::ranges::any_of(listeners_of(conf), same)) return Ok{};
  return Error{Code::invalid, fmt::format("--gateway-listen: {} has no such listener. Edit it there, change the "
                                          "gateway's `mqtt`, and restart both services",
                                          path)};
}

// Returns `conf` with a listener for sites on `port`. `may_run`: a running Mosquitto has this configuration.
Result<std::string> with_site_port(const std::string& conf, std::uint16_t port, bool may_run) {
  const auto present = listener_on_port(conf, port), model = find_listener(conf, true);
  if (present && !present->has_tls()) return port_taken("mqtt-port", port);
  if (!model) return Error{Code::invalid, "--mqtt-port: mosquitto.conf has no listener with TLS; add one"};
  const bool runs = may_run && std::ranges::any_of(listeners_of(conf), is_listening);
  if (runs && !(present && is_listening(*present))) return must_stop("mqtt-port", "edgelog-mqtt");
  if (present) return conf;
  if (is_listening({model->host, port})) return port_taken("mqtt-port", port);
  return with_listener_like(conf, *model, port);
}

Status plan_mosquitto(const Arguments& arguments, const std::string& imported, Plan& plan) {
  const auto sites = endpoint_flag(arguments, "mqtt-port"), gateways = endpoint_flag(arguments, "gateway-listen");
  for (const auto* each : {&sites, &gateways}) TRY(*each);
  const bool port_given = arguments.has("mqtt-port");
  if (port_given || plan.mqtt_port == 0) plan.mqtt_port = sites->port;
  const Listeners wanted{{gateways->host, gateways->port}, {"", plan.mqtt_port}};
  const std::string &folder = plan.mosquitto_folder, path = folder + "/mosquitto.conf";
  const bool exists = io::file_exists(path);
  const auto before = exists             ? io::read_file(path)
                      : imported.empty() ? new_conf(folder, wanted)
                                         : imported_conf(imported, folder, wanted.sites);
  TRY(before);
  if (arguments.has("gateway-listen")) TRY(check_gateway_listener(*before, wanted.gateways, path));
  if (const auto first = find_listener(*before, true); first && !port_given)
    if (const auto kept = listener_on_port(*before, plan.mqtt_port); !kept || !kept->has_tls())
      plan.mqtt_port = first->port;
  const auto conf = TAKE(port_given ? with_site_port(*before, plan.mqtt_port, exists) : before);
  if (exists && conf == *before) return Ok{};
  plan.new_conf = conf;
  return check_conf(conf, folder);
}

}  // namespace

Result<Plan> read_plan(const Arguments& arguments, const std::string& host, const std::string& imported) {
  const auto hosts = TAKE(read_hosts(arguments, host));
  auto service = TAKE(endpoint_flag(arguments, "port"));
  std::error_code ignored;
  Plan plan{.folder = arguments.text("dir"),
            .mosquitto_folder = std::filesystem::absolute(arguments.text("mosquitto-dir"), ignored),
            .host = hosts.front(),
            .hosts = hosts};
  if (const auto earlier = ServerFolder::open(plan.folder)) {
    if (!arguments.has("port")) service.port = (*earlier)->ports()[0];
    if (!arguments.has("mosquitto-dir")) plan.mosquitto_folder = (*earlier)->mosquitto_folder();
    plan.mqtt_port = announced_mqtt_port(**earlier);
    TRY(check_service_port(**earlier, service.port));
  }
  plan.address = text::host_and_port(plan.host, service.port);
  TRY(plan_mosquitto(arguments, imported, plan));
  const auto conf =
      TAKE(plan.new_conf.empty() ? io::read_file(plan.mosquitto_folder + "/mosquitto.conf") : plan.new_conf);
  if (listener_on_port(conf, service.port))
    return Error{Code::invalid, fmt::format("enrolment and Mosquitto cannot both have port {}", service.port)};
  return plan;
}

}  // namespace edgelog::enrol
