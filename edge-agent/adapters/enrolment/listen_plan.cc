#include "edge-agent/adapters/enrolment/listen_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "common/config/quantity.h"
#include "common/config/table.h"
#include "common/io/files.h"
#include "common/net/listener.h"
#include "common/sasl/password_file.h"
#include "common/sasl/scram.h"
#include "common/text/utf8.h"
#include "edge-agent/adapters/enrolment/enrolment.h"

namespace edgelog::agent {
namespace {

constexpr std::uint16_t usual_mqtt_port = 1883;

// As in deploy/etc/agent.toml.
constexpr std::string_view packaged_input =
    R"(# Takes JSON that is published on events/TOPIC/DEVICE to this machine's Mosquitto.
[[input]]
name = "site"
kind = "mqtt"
mapping = "json"
host = "127.0.0.1"
port = 1883
)";

constexpr const char* listening_input =
    R"(# Devices connect to the agent. With the mapping json, they publish JSON on events/TOPIC/DEVICE.
[[input]]
name = {}
kind = "mqtt-proxy"
mapping = "json"
listen = "0.0.0.0:{}"
server = "none"
users_file = {}
)";

// 80 bits, without the signs that people mistake for each other.
std::string random_device_password() {
  constexpr std::string_view signs = "abcdefghijkmnpqrstuvwxyz23456789";
  std::string password = sasl::random_bytes(16);
  for (char& c : password) c = signs[static_cast<unsigned char>(c) % signs.size()];
  return password;
}

bool is_usable_user(std::string_view user) {
  const auto is_odd = [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == ':' || c == '\x7f'; };
  return !user.empty() && user.size() <= 128 && text::is_utf8(user) && !user.starts_with('#') &&
         std::ranges::none_of(user, is_odd);
}

config::Endpoint endpoint_in(const config::Table& input, std::string_view key) {
  const auto endpoint = config::parse_endpoint(input.text(key, ""));
  return endpoint ? *endpoint : config::Endpoint{};
}

// Its own port, or that of a server on this machine, which may only be stopped.
bool needs_port(const config::Table& input, std::uint16_t port) {
  const auto is_here = [](const std::string& host) {
    return host == "localhost" || host == "::1" || host.starts_with("127.");
  };
  if (input.text("kind", "mqtt") == "mqtt")
    return is_here(input.text("host", "127.0.0.1")) && input.integer("port", usual_mqtt_port) == port;
  const config::Endpoint server = endpoint_in(input, "server");
  return endpoint_in(input, "listen").port == port || (is_here(server.host) && server.port == port);
}

Status try_port(std::uint16_t port, const std::string& host = "0.0.0.0") {
  io::Loop loop;
  io::Listener listener(loop, [](std::unique_ptr<io::Stream>, const io::Listener::Hosts&) {});
  return listener.start(host, port);
}

// A subscriber notes its server with its first session there (inputs/session_notes.h), where messages may then wait.
bool has_never_subscribed(const std::string& data) {
  const auto notes = io::read_file(data + "/mqtt-sessions.json");
  return notes ? notes->find("\"127.0.0.1:1883\"") == std::string::npos : notes.error().code == Code::not_found;
}

Status plan_new_input(ListenPlan& plan, const std::string& content, std::uint16_t port) {
  std::string kept = try_port(usual_mqtt_port) ? without_unused_input(content, plan.data) : content;
  const auto document = TAKE(config::Document::from_text(kept, plan.config));
  const std::vector<config::Table> others = document.root().tables("input");
  const auto refusal = [](const std::string& why) {
    return Error{Code::invalid, why + ", or choose another port with `edgelog-agent listen --port N`"};
  };
  if (std::ranges::any_of(others, [&](const auto& other) { return needs_port(other, port); }))
    return refusal(fmt::format("{} has an input that uses port {}, or expects its MQTT server there; remove that input",
                               plan.config, port));
  if (const Status open = try_port(port); !open)
    return refusal(open.error().what + "; stop the program that has the port");
  plan.input = "site";
  const auto has_name = [&](const auto& other) { return other.text("name", "") == plan.input; };
  for (int number = 2; std::ranges::any_of(others, has_name); ++number) plan.input = fmt::format("site-{}", number);
  plan.mapping = "json";
  plan.host = "0.0.0.0";
  plan.port = port;
  plan.users_file = plan.data + "/mqtt.users";
  if (!kept.empty() && !kept.ends_with("\n\n")) kept += kept.ends_with('\n') ? "\n" : "\n\n";
  plan.config_text =
      kept + fmt::format(listening_input, config::write_text(plan.input), port, config::write_text(plan.users_file));
  TRY(config::Document::from_text(plan.config_text, plan.config + " with a further [[input]]"));
  return Ok{};
}

Status plan_known_input(ListenPlan& plan, const config::Table& input) {
  const config::Endpoint listen = endpoint_in(input, "listen");
  plan.input = input.text("name", "mqtt-proxy");
  plan.mapping = input.text("mapping", "json");
  plan.host = listen.host;
  plan.port = listen.port;
  plan.tls = input.has("certificate_file");
  plan.users_file = input.file("users_file");
  if (plan.users_file.empty() || listen.port == 0)
    return Error{Code::invalid, fmt::format("{}: input {}: expected listen and users_file", plan.config, plan.input)};
  // The agent looks for a relative path where it runs, which for the service is its data folder, and beside its file.
  if (const std::string in_data = std::filesystem::path(plan.data) / input.text("users_file", "");
      io::file_exists(in_data))
    plan.users_file = in_data;
  else if (!io::file_exists(plan.users_file))
    plan.users_file = std::filesystem::path(plan.config).parent_path() / plan.users_file;
  plan.is_open = !try_port(plan.port, plan.host);
  return Ok{};
}

}  // namespace

std::string without_unused_input(std::string content, const std::string& data) {
  if (content.ends_with(packaged_input) && has_never_subscribed(data))
    content.resize(content.size() - packaged_input.size());
  return content;
}

Result<ListenPlan> plan_listening(const ListenWish& wish) {
  if (!is_usable_user(wish.user))
    return Error{Code::invalid, "--user: expected 1 to 128 bytes without a colon, a space or a leading #"};
  const auto content = io::read_file(wish.config);
  if (!content) return Error{Code::invalid, content.error().what + "; --config FILE names the agent's file"};
  const auto document = TAKE(config::Document::from_text(*content, wish.config));
  const config::Table root = document.root();
  std::error_code ignored;
  ListenPlan plan{wish.config, std::filesystem::absolute(
                                   wish.data.empty() ? root.text("data", "edgelog-agent-data") : wish.data, ignored)};
  plan.has_identity = root.has("id") || enrolment_files(plan.data).may_exist();
  const std::vector<config::Table> inputs = root.tables("input");
  const auto known = std::ranges::find_if(inputs, [&](const config::Table& input) {
    return input.text("server", "") == "none" && (wish.port == 0 || endpoint_in(input, "listen").port == wish.port);
  });
  TRY(known != inputs.end() ? plan_known_input(plan, *known)
                            : plan_new_input(plan, *content, wish.port != 0 ? wish.port : usual_mqtt_port));
  const auto users = io::read_file(plan.users_file);
  if (!users && users.error().code != Code::not_found) return users.error();
  plan.user = wish.user;
  const sasl::PasswordFile file = sasl::PasswordFile::parse(users ? *users : "");
  const bool is_new = !file.hashes.contains(wish.user);
  // After a typing error, the password that was to be replaced would stay valid.
  if (wish.new_password && is_new && !file.hashes.empty())
    return Error{Code::invalid, fmt::format("--new-password: {} has no user {}; name one of its users with --user, or "
                                            "leave out --new-password to add this one",
                                            plan.users_file, wish.user)};
  if (wish.new_password || is_new) plan.password = random_device_password();
  return plan;
}

}  // namespace edgelog::agent
