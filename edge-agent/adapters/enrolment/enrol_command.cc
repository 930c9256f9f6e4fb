#include "edge-agent/adapters/enrolment/enrol_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <map>
#include <optional>

#include "common/config/flags.h"
#include "common/config/quantity.h"
#include "common/config/table.h"
#include "common/enrol/client.h"
#include "common/enrol/pki.h"
#include "common/io/child.h"
#include "common/io/files.h"
#include "common/mqtt/io/mqtt_client.h"
#include "common/net/segment_size.h"
#include "common/text/strings.h"
#include "edge-agent/adapters/enrolment/enrolment.h"
#include "edge-agent/adapters/enrolment/former_server.h"
#include "edge-agent/adapters/enrolment/listen_command.h"
#include "edge-agent/adapters/enrolment/manage_command.h"
#include "edge-agent/adapters/enrolment/service_control.h"
#include "edge-agent/adapters/enrolment/site_proxy.h"
#include "edge-agent/agent/server_ring.h"

namespace edgelog::agent {
namespace {

constexpr Duration connect_timeout = seconds(15);
constexpr const char* enrol_help =
    R"(edgelog-agent enrol: connects this site to the servers, with the code from `edgelog agent invite NAME`.
It makes a key that never leaves this machine, and stores key, certificate and settings in DATA/enrolment.
The agent reads them from there, and renews the certificate by itself. After a failure, run the same command again.

Usage: edgelog-agent enrol CODE|@FILE [FLAGS]

Examples:
  sudo edgelog-agent enrol EL1-...
  sudo edgelog-agent enrol EL1-... --listen
  edgelog-agent enrol @code.txt --data ./site-1
  sudo edgelog-agent enrol EL1-... --proxy http://proxy.example.com:3128 --port 443

Flags:
  --config FILE  the agent's file, which names DATA; default: /etc/edgelog/agent.toml
  --data DIR     DATA itself
  --proxy URL    the site's HTTP proxy, which the agent then uses too; default: uplink.proxy, else $https_proxy
  --port N       reach the servers on this port only, now and later; docs/install/links.md has the servers' part
  --listen       also let MQTT devices connect, and print their login, as `edgelog-agent listen` does
  --managed      also take orders from the servers, as after `edgelog-agent manage on`
  --resend       at a new server: also send the events that this site has kept since it delivered them to its
                 former one. Without it or --no-resend, a terminal asks, and a script is refused
  --no-resend    at a new server: give those events up for good
  --no-start     do not enable and restart the service edgelog-agent

Exit codes: 0 enrolled and connected, 1 failed, 2 the code or a flag is refused.
)";

struct EnrolPlan {
  enrol::Invitation invitation;
  std::string data = "edgelog-agent-data";
  std::string configured_id = {}, configured_ca_file = {};
  bool starts_service = false;
  SiteProxy proxy = {};
  bool proxy_is_configured = false;  // in the agent's file
  std::uint16_t only_port = 0;
  bool managed = false;
  std::optional<bool> resends = {};
  std::optional<ListenPlan> listening = {};
};

Status choose_route(EnrolPlan& plan, const enrol::Form& given, const std::string& configured_proxy) {
  const std::string flag = given.text("proxy");
  if (!flag.empty() && !configured_proxy.empty() && flag != configured_proxy)
    return Error{Code::invalid,
                 "--proxy: the agent's file has another uplink.proxy, which the agent would use; change that"};
  plan.proxy_is_configured = !configured_proxy.empty();
  auto proxy = TAKE(SiteProxy::choose(flag.empty() ? configured_proxy : flag, true, plan.data));
  const auto service = config::parse_endpoint(plan.invitation.service.address);
  plan.proxy = service && proxy.proxy.serves(service->host) ? std::move(proxy) : SiteProxy{};
  if (given.text("port").empty()) return Ok{};
  const auto only = config::parse_endpoint("host:" + given.text("port"));
  if (!only || only->port == 0)
    return Error{Code::invalid, fmt::format("--port: expected 1 to 65535, got \"{}\"", given.text("port"))};
  plan.only_port = only->port;
  return Ok{};
}

Status choose_resending(EnrolPlan& plan, const enrol::Form& given) {
  const bool resends = given.text("resend") == "true", gives_up = given.text("no_resend") == "true";
  if (resends && gives_up) return Error{Code::invalid, "--resend and --no-resend exclude each other"};
  if (resends || gives_up) plan.resends = resends;
  return Ok{};
}

Result<EnrolPlan> read_enrol_plan(const config::Flags& flags, const std::vector<std::string>& words) {
  if (words.size() != 1) return Error{Code::invalid, "expected one code, from `edgelog agent invite NAME` on a server"};
  const auto code = TAKE(words[0].starts_with('@') ? io::read_file(words[0].substr(1)) : words[0]);
  auto invitation = TAKE(enrol::Invitation::from_code(code, enrol::Guest::site));
  EnrolPlan plan{std::move(invitation)};
  enrol::Form given;
  for (const auto& [name, value] : flags.values) given.add(name, value);
  std::string path = flags.config_file, configured_proxy;
  if (path.empty() && given.text("data").empty()) path = installed_config;
  if (!path.empty()) {
    const auto document = config::Document::from_file(path);
    if (!document) return Error{Code::invalid, document.error().what + "; use sudo, --config FILE or --data DIR"};
    plan.data = document->root().text("data", plan.data);
    plan.configured_id = document->root().text("id", "");
    configured_proxy = document->root().table("uplink").text("proxy", "");
    plan.configured_ca_file = document->root().table("uplink").file("ca_file");
  }
  if (!given.text("data").empty()) plan.data = given.text("data");
  plan.starts_service =
      path == installed_config && given.text("data").empty() && given.text("no_start").empty() && can_control_service();
  plan.managed = given.text("managed") == "true";
  TRY(choose_resending(plan, given));
  TRY(choose_route(plan, given, configured_proxy));
  if (given.text("listen") != "true") return plan;
  if (path.empty()) return Error{Code::invalid, "--listen: expected --config FILE too, to which it adds an input"};
  auto listening = plan_listening({path, plan.data});
  if (!listening)
    return Error{Code::invalid,
                 fmt::format("--listen: {}. Nothing has changed, and the code still works without --listen",
                             listening.error().what)};
  plan.listening = std::move(*listening);
  return plan;
}

// A log belongs to one name.
std::string name_to_keep(const EnrolPlan& plan, const EnrolmentFiles& files) {
  if (!io::file_exists(plan.data + "/agent.db")) return {};
  const auto earlier = Enrolment::read(files.settings);
  return earlier ? earlier->id : plan.configured_id;
}

// Only the key that used a code first may use it again, so the key is on disk before the request. A key in use stays
// until the new one has its certificate.
Result<enrol::Key> key_for(const std::string& serial, const EnrolmentFiles& files, const std::string& pending) {
  const auto pem = io::read_file(files.certificate);
  const auto certificate = pem ? enrol::Certificate::from_pem(*pem) : std::nullopt;
  const bool repeated = certificate && certificate->serial() == serial && !io::file_exists(pending);
  if (!repeated && !io::file_exists(pending)) TRY(io::replace_file(pending, enrol::Key::generate().private_pem()));
  const std::string& path = repeated ? files.key : pending;
  const auto text = TAKE(io::read_file(path));
  auto key = enrol::Key::from_private_pem(text);
  if (!key) return Error{Code::corrupt, path + ": expected a private key; delete it, and get a new code"};
  return std::move(*key);
}

std::string ca_fingerprint(const std::string& pem) {
  const auto ca = enrol::Certificate::from_pem(pem);
  return ca ? text::hex(ca->key().fingerprint()) : "";
}

ServerChange server_change(const EnrolPlan& plan, const EnrolmentFiles& files, const std::string& new_ca) {
  const auto former_ca = io::read_file(io::file_exists(files.ca) ? files.ca : plan.configured_ca_file);
  return {plan.data, ca_fingerprint(former_ca ? *former_ca : ""), ca_fingerprint(new_ca), plan.resends};
}

Result<Enrolment> obtain_certificate(const EnrolPlan& plan, const EnrolmentFiles& files) {
  TRY(io::make_folder(plan.data));
  TRY(io::make_folder(files.folder));
  const std::string serial = enrol::serial_of(plan.invitation.secret);
  const std::string pending = fmt::format("{}/{}.key", files.folder, serial);
  const auto key = TAKE(key_for(serial, files, pending));
  Enrolment enrolment{.id = {}, .site = {}, .servers = {}, .services = {}, .only_port = plan.only_port};
  enrol::Service service = plan.invitation.service;
  service.address = enrolment.reachable(service.address);
  const bool direct = plan.proxy.url.empty();
  fmt::print(stderr, "Asking {} for a certificate{}\n", service.address,
             direct ? "" : ", through " + plan.proxy.proxy.name());
  const auto answer =
      enrol::call(service, "/v1/enrol",
                  {{"secret", plan.invitation.secret}, {"key", key.public_pem()}, {"name", name_to_keep(plan, files)}},
                  {}, plan.proxy.proxy);
  if (!answer && answer.error().code == Code::io)
    return Error{Code::io,
                 fmt::format("{}. Check that edgelog-enrol runs there and its port is open, then run this again{}",
                             answer.error().what, direct ? ". Behind an HTTP proxy, add --proxy URL" : "")};
  if (!answer) {
    if (answer.error().code == Code::invalid) ::unlink(pending.c_str());
    return Error{Code::invalid, answer.error().what};
  }
  const auto certificate = enrol::Certificate::from_pem(answer->text("certificate"));
  enrolment.id = certificate ? certificate->name() : "";
  enrolment.site = answer->text("site");
  enrolment.set_servers(answer->texts("mqtt"), answer->texts("service"));
  if (!certificate || enrolment.servers.empty())
    return Error{Code::corrupt, "the answer lacks a certificate or a server"};
  TRY(decide_on_former_events(server_change(plan, files, answer->text("ca"))));
  TRY(io::replace_file(files.ca, answer->text("ca"), 0644));
  TRY(io::replace_file(files.key, key.private_pem()));
  TRY(io::replace_file(files.certificate, certificate->pem(), 0644));
  TRY((plan.proxy_is_configured ? SiteProxy{} : plan.proxy).remember(plan.data));
  TRY(enrolment.write(files.settings));
  ::unlink(pending.c_str());
  return enrolment;
}

// Tries all servers at once, and returns the first that lets the site in. The time that the request for the certificate
// took, about three round trips, shows how slow the link is.
Result<std::string> connect_once(const Enrolment& enrolment, const EnrolmentFiles& files, const io::Proxy& proxy,
                                 Duration request_time) {
  io::Loop loop;
  std::string reached;
  std::map<std::string, std::string> failures;
  std::vector<std::unique_ptr<io::MqttClient>> clients;
  for (const std::string& server : enrolment.servers) {
    const auto name = TAKE(parse_server(server, 0));
    const auto timeouts = std::make_shared<io::HandshakeTimeouts>();
    timeouts->succeeded(Duration{request_time.value() / 3});
    const io::MqttOptions options{.host = name.host,
                                  .port = name.port,
                                  .client_id = enrolment.id,
                                  .user = enrolment.id,
                                  .tls = {true, files.ca, files.certificate, files.key},
                                  .proxy = proxy,
                                  .relayed = true,
                                  .segment_bytes = io::smallest_segment_bytes,  // as for the certificate
                                  .timeouts = timeouts};
    failures[server] = server + ": no answer";
    io::MqttHandlers handlers;
    handlers.connected = [&, server] {
      reached = server;
      loop.stop();
    };
    handlers.disconnected = [&, server](const std::string& reason) { failures[server] = reason; };
    clients.emplace_back(std::make_unique<io::MqttClient>(loop, options, handlers))->start();
  }
  io::Alarm timeout(loop, [&loop] { loop.stop(); });
  timeout.wake_at(io::boottime_now() + connect_timeout +
                  std::min(Duration{2 * request_time.value()}, io::HandshakeTimeouts::total));
  loop.run();
  if (!reached.empty()) return reached;
  std::string reasons;
  for (const auto& [server, reason] : failures) reasons += "\n  " + reason;
  return Error{Code::timeout, fmt::format("{} is enrolled, but cannot connect. Check that the port is open and that "
                                          "edgelog-mqtt runs there, then run this again:{}",
                                          enrolment.id, reasons)};
}

Status enrol_site(const EnrolPlan& plan) {
  TRY(io::become_owner_of(plan.data));
  const EnrolmentFiles files = enrolment_files(plan.data);
  const Instant began = io::boottime_now();
  const auto enrolment = TAKE(obtain_certificate(plan, files));
  if (plan.managed) TRY(switch_managed(plan.data, true));
  fmt::print(stderr, "Stored key and certificate in {}; connecting\n", files.folder);
  const auto server = TAKE(connect_once(enrolment, files, plan.proxy.proxy, io::boottime_now() - began));
  fmt::print("Enrolled {}. Connected to {}.\n", enrolment.id, server);
  return Ok{};
}

int exit_code_of(const Status& status) { return command_exit_code("enrol", status); }

}  // namespace

int run_enrol_command(int argc, const char* const* argv) {
  std::vector<std::string> words;
  const auto flags = config::parse_flags({{"data", "--data"},
                                          {"proxy", "--proxy"},
                                          {"port", "--port"},
                                          {"managed", "--managed", true},
                                          {"listen", "--listen", true},
                                          {"resend", "--resend", true},
                                          {"no_resend", "--no-resend", true},
                                          {"no_start", "--no-start", true}},
                                         argc, argv, &words);
  if (!flags) return exit_code_of(flags.error());
  if (flags->help) return std::fputs(enrol_help, stdout) < 0 ? 1 : 0;
  const auto plan = read_enrol_plan(*flags, words);
  if (!plan) return exit_code_of(plan.error());
  // Enrolling gives up root, which this process may need for the agent's file and for systemctl.
  const auto enrol = [&] { return exit_code_of(enrol_site(*plan)); };
  int code = plan->starts_service || plan->listening ? io::in_child_process(enrol) : enrol();
  if (code == 0 && plan->listening) code = start_listening(*plan->listening);
  if (code != 0) return code;
  if (!plan->starts_service) return fmt::print("Start or restart the agent to use it.\n"), 0;
  if (!start_service()) return exit_code_of(service_failure());
  fmt::print("Started the service edgelog-agent.\n");
  return 0;
}

}  // namespace edgelog::agent
