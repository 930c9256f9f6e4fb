#include "edge-agent/adapters/enrolment/subscribe_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <filesystem>
#include <functional>

#include "common/base/hash.h"
#include "common/config/flags.h"
#include "common/config/settings.h"
#include "common/enrol/form.h"
#include "common/io/child.h"
#include "common/io/files.h"
#include "common/io/process.h"
#include "common/mqtt/io/session_link.h"
#include "common/text/printable.h"
#include "edge-agent/adapters/enrolment/enrolment.h"
#include "edge-agent/adapters/enrolment/heard_detectors.h"
#include "edge-agent/adapters/enrolment/listen_plan.h"
#include "edge-agent/adapters/enrolment/owned_file.h"
#include "edge-agent/adapters/enrolment/service_control.h"
#include "edge-agent/adapters/enrolment/subscribe_plan.h"

namespace edgelog::agent {
namespace {

constexpr const char* subscribe_help =
    R"(edgelog-agent subscribe: connects the agent to the site's MQTT server, where hubs such as Zigbee2MQTT publish.
It tries the login, sees which hubs are there, adds their inputs and filters to the agent's file, and prints the
detectors that it hears and the settings that server and hubs need. Run it again after you have added a hub.
docs/connect/hubs.md has more.

Usage: edgelog-agent subscribe [FLAGS]

Examples:
  sudo edgelog-agent subscribe
  sudo edgelog-agent subscribe --server 10.0.0.5:1883 --user edgelog --password-file mqtt.password

Flags:
  --server HOST:PORT    default: 127.0.0.1:1883
  --user NAME           the agent's login there
  --password-file FILE  its password, which is copied into DATA
  --ca-file FILE        connect with TLS; the agent's user must be able to read this file
  --wait DURATION       how long to look for messages; default: 3s
  --config FILE         the agent's file, which names DATA; default: /etc/edgelog/agent.toml
  --data DIR            DATA itself
  --no-start            do not restart the service edgelog-agent

Exit codes: 0 done, 1 failed or some senders may be left out, 2 refused.
)";

Result<io::MqttOptions> server_to_subscribe(const enrol::Form& given) {
  std::string address = given.text("server").empty() ? "127.0.0.1" : given.text("server");
  if (address.find(':') == std::string::npos) address += ":1883";
  const auto endpoint = config::parse_endpoint(address);
  if (!endpoint || endpoint->port == 0)
    return Error{Code::invalid, fmt::format("--server: expected HOST:PORT, got \"{}\"", address)};
  io::MqttOptions server;
  server.host = endpoint->host;
  server.port = endpoint->port;
  server.client_id = fmt::format("edgelog-{:08x}", io::random_seed() >> 32);
  server.user = given.text("user");
  if (!given.text("password_file").empty()) {
    const auto password = TAKE(config::read_secret(given.text("password_file")));
    server.password = password;
  }
  std::error_code ignored;
  server.tls.on = !given.text("ca_file").empty();
  if (server.tls.on) server.tls.ca_file = std::filesystem::absolute(given.text("ca_file"), ignored);
  return server;
}

using Filters = std::vector<std::string>;
using Hear = std::function<void(std::string_view topic, std::string_view payload)>;

// Returns the filters that the server refuses. It has the client of the inputs, so it accepts the same servers and
// certificates. Without `hear`, it asks for no retained messages.
Result<Filters> listen_to(const io::MqttOptions& server, const Filters& filters, Duration wait, const Hear& hear) {
  io::Loop loop;
  io::Alarm end(loop, [&] { loop.stop(); });
  Filters refused;
  std::string failure = fmt::format("{}:{} does not answer; check --server", server.host, server.port);
  io::SessionLinkHandlers handlers;
  handlers.session.subscribed = [&](bool) {
    failure.clear();
    end.wake_at(io::boottime_now() + wait);
  };
  handlers.disconnected = [&](const std::string& why) {
    failure = why;
    loop.stop();
  };
  handlers.session.message = [&](const mqtt::Publish& message, std::size_t) {
    if (hear) hear(message.topic, as_text(message.payload));
    return true;
  };
  handlers.session.published = [](std::uint64_t, std::uint8_t) {};
  handlers.session.refused = [&](const mqtt::Refusals& now) { refused = now.filters; };
  handlers.session.granted = [](const std::string&) {};
  handlers.received = [] {};
  mqtt::SessionOptions session;
  session.expiry = Duration{0};
  for (const std::string& filter : filters) session.filters.push_back({filter, mqtt::Qos::at_most_once, bool{hear}});
  io::SessionLink client(loop, server, std::move(session), std::move(handlers));
  end.wake_at(io::boottime_now() + seconds(60));
  client.start();
  loop.run();
  if (!failure.empty()) return Error{Code::io, failure};
  return refused;
}

// EMQX refuses the filter for everything by default, so then this asks for the usual topics of each sender.
Result<Survey> look_for_senders(const io::MqttOptions& server, Duration wait, HeardDetectors& detectors) {
  Survey seen;
  const Hear hear = [&](std::string_view topic, std::string_view payload) {
    recognise_sender(topic, payload, seen);
    detectors.hear(topic, payload);
  };
  seen.refused = TAKE(listen_to(server, {"zigbee2mqtt/bridge/state", "homeassistant/#", "#"}, wait, hear));
  if (std::ranges::count(seen.refused, "#") == 0) {
    seen.refused.clear();
  } else {
    const auto more = TAKE(listen_to(server, usual_filters(), wait, hear));
    std::ranges::copy(more, std::back_inserter(seen.refused));
  }
  if (!seen.empty()) return seen;
  return Error{Code::io,
               fmt::format("the login works, but {}no hub that we know has published there. Start the hub, let this "
                           "user read its topics, or look for longer with --wait; docs/connect/inputs.md shows how to "
                           "add an input by hand",
                           seen.refused.empty() ? "" : "the server refuses the filter #, and under the usual topics ")};
}

// What the server's refusals hide from this search, and from the inputs.
Result<std::string> refusals_warning(const io::MqttOptions& server, const Survey& seen, Filters needed) {
  const auto shown = [](const Filters& all) { return text::printable(fmt::format("{}", fmt::join(all, ", "))); };
  std::string warning;
  if (!seen.refused.empty())
    warning = fmt::format(
        "The server refuses these filters, so senders under unusual topics were not found: {}\n"
        "  Allow # to this login and run this command again, or add their inputs by hand: docs/connect/inputs.md.\n",
        shown(seen.refused));
  std::ranges::sort(needed);
  needed.erase(std::ranges::unique(needed).begin(), needed.end());
  if (needed.empty()) return warning;
  const auto refused = TAKE(listen_to(server, needed, Duration{0}, {}));
  if (refused.empty()) return warning;
  return warning + fmt::format(
                       "The server refuses these filters of the inputs, so the agent misses their messages and alarms: "
                       "{}\n  Allow them to this login in the server's access rules.\n",
                       shown(refused));
}

// As the folder's owner, who could otherwise make the file a link to any other.
Status store_server_password(const std::string& data, const std::string& file, const std::string& password) {
  TRY(io::make_folder(data));
  TRY(io::become_owner_of(data));
  return io::replace_file(file, password + '\n');
}

bool suits_packaged_input(const io::MqttOptions& server) {
  return (server.host == "127.0.0.1" || server.host == "localhost") && server.port == 1883 && server.user.empty();
}

Status apply_new_inputs(bool restarts) {
  if (restarts && !start_service()) return service_failure();
  fmt::print("{}\n", restarts ? "Restarted the service edgelog-agent." : "The agent subscribes at its next start.");
  return Ok{};
}

Status subscribe_site(const std::string& file, const enrol::Form& given) {
  const auto wait = config::parse_duration(given.text("wait").empty() ? "3s" : given.text("wait"));
  if (!wait) return Error{Code::invalid, "--wait: expected a duration such as 30s"};
  const auto content = io::read_file(file);
  if (!content) return Error{Code::invalid, content.error().what + "; --config FILE names the agent's file"};
  const auto document = TAKE(config::Document::from_text(*content, file));
  const auto server = TAKE(server_to_subscribe(given));
  HeardDetectors detectors;
  const auto seen = TAKE(look_for_senders(server, *wait, detectors));

  std::error_code ignored;
  const config::Table root = document.root();
  const std::string data = std::filesystem::absolute(
      given.text("data").empty() ? root.text("data", "edgelog-agent-data") : given.text("data"), ignored);
  const std::uint64_t login = fnv1a(fmt::format("{}@{}:{}", server.user, server.host, server.port));
  const std::string password_file = server.password.empty() ? "" : fmt::format("{}/mqtt-{:016x}.password", data, login);
  const std::string kept =
      suits_packaged_input(server) || root.has("command") ? *content : without_unused_input(*content, data);
  const auto remaining = TAKE(config::Document::from_text(kept, file));
  const auto plan = TAKE(plan_subscribing(remaining.root(), server, password_file, seen));
  const auto planned = TAKE(planned_file(kept, plan));
  TRY(config::Document::from_text(planned, file + " with further inputs or filters"));
  const auto refusals = TAKE(refusals_warning(server, seen, plan.filters));
  const auto store = [&] {
    return command_exit_code("subscribe", store_server_password(data, password_file, server.password));
  };
  if (!password_file.empty() && io::in_child_process(store) != 0) return Error{Code::io, file + " is unchanged"};
  if (plan.changes_file()) TRY(replace_for_owner(file, planned, file));
  if (plan.changes_file() && kept != *content)
    fmt::print("Removed the packaged input site, which has never had a server.\n");
  fmt::print("{}\n{}{}\n", plan.report, detectors.report(), plan.advice);

  const bool restarts = (root.has("id") || enrolment_files(data).may_exist()) && file == installed_config &&
                        given.text("data").empty() && given.text("no_start").empty() && can_control_service();
  const Status applied = !plan.changes_file() && password_file.empty() ? Status(Ok{}) : apply_new_inputs(restarts);
  if (plan.missed.empty() && refusals.empty()) return applied;
  fmt::print("\n{}{}", plan.missed, refusals);
  return applied ? Status(Error{Code::io, "some senders may be missed, or share a key; see above"}) : applied;
}

}  // namespace

int run_subscribe_command(int argc, const char* const* argv) {
  const auto flags = config::parse_flags({{"server", "--server"},
                                          {"user", "--user"},
                                          {"password_file", "--password-file"},
                                          {"ca_file", "--ca-file"},
                                          {"wait", "--wait"},
                                          {"data", "--data"},
                                          {"no_start", "--no-start", true}},
                                         argc, argv);
  if (!flags) return command_exit_code("subscribe", flags.error());
  if (flags->help) return std::fputs(subscribe_help, stdout) < 0 ? 1 : 0;
  enrol::Form given;
  for (const auto& [name, value] : flags->values) given.add(name, value);
  return command_exit_code("subscribe",
                           subscribe_site(flags->config_file.empty() ? installed_config : flags->config_file, given));
}

}  // namespace edgelog::agent
