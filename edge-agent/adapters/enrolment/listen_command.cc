#include "edge-agent/adapters/enrolment/listen_command.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <filesystem>
#include <vector>

#include "common/config/flags.h"
#include "common/enrol/form.h"
#include "common/io/child.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/sasl/password_file.h"
#include "common/text/numbers.h"
#include "edge-agent/adapters/enrolment/owned_file.h"
#include "edge-agent/adapters/enrolment/service_control.h"

namespace edgelog::agent {
namespace {

constexpr const char* listen_help =
    R"(edgelog-agent listen: lets MQTT devices connect to this agent, without Mosquitto, and prints their login.
It adds that input to the agent's file, and keeps the other inputs, except for a packaged one that never had a server.
Run it again to see the address, to add a user or to replace a password. docs/connect/mqtt-devices.md has the limits.

Usage: edgelog-agent listen [FLAGS]

Examples:
  sudo edgelog-agent listen
  sudo edgelog-agent listen --user thermostats
  sudo edgelog-agent listen --port 1884

Flags:
  --user NAME     default: devices
  --new-password  replace that user's password, which disconnects its devices
  --port N        default: that of the input which exists, or else 1883
  --config FILE   the agent's file, which names DATA; default: /etc/edgelog/agent.toml
  --data DIR      DATA itself, in which the file of the users is made
  --no-start      do not restart the service edgelog-agent

Exit codes: 0 done, 1 failed, 2 refused.
)";

// Whoever owns the file's folder, or the data folder around it, can make it a link to any other file.
Status give_up_root_in(const std::filesystem::path& folder, const std::filesystem::path& data) {
  if ((folder / "").lexically_normal().string().starts_with((data / "").lexically_normal().string()))
    TRY(io::become_owner_of(data));
  return io::become_owner_of(folder);
}

Status store_device_password(const ListenPlan& plan) {
  TRY(io::make_folder(plan.data));
  std::error_code ignored;
  const std::filesystem::path folder = std::filesystem::absolute(plan.users_file, ignored).parent_path();
  TRY(give_up_root_in(folder, plan.data));
  // Two commands at once must not overwrite each other's user.
  const io::OwnedDescriptor lock(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock || ::flock(lock.get(), LOCK_EX) != 0) return io::system_error("lock", folder);
  const auto users = io::read_file(plan.users_file);
  if (!users && users.error().code != Code::not_found) return users.error();
  return replace_for_owner(plan.users_file, sasl::with_random_password(users ? *users : "", plan.user, plan.password),
                           plan.data);
}

// As "192.168.1.20 (eth0)".
std::vector<std::string> addresses_for_devices(const std::string& host) {
  ifaddrs* first = nullptr;
  if ((host != "0.0.0.0" && host != "::") || ::getifaddrs(&first) != 0) return {host};
  std::vector<std::string> found;
  for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
    const bool is_open = (one->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP;
    if (!is_open || one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    std::array<char, INET_ADDRSTRLEN> digits{};
    ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(one->ifa_addr)->sin_addr, digits.data(),
                INET_ADDRSTRLEN);
    found.push_back(fmt::format("{} ({})", digits.data(), one->ifa_name));
  }
  ::freeifaddrs(first);
  if (found.empty()) found.emplace_back("127.0.0.1 (this machine has no other IPv4 address now)");
  return found;
}

void print_device_login(const ListenPlan& plan) {
  fmt::print("Enter this in each device's MQTT settings:\n");
  for (const std::string& address : addresses_for_devices(plan.host)) fmt::print("  host      {}\n", address);
  fmt::print("  port      {}{}\n  user      {}\n  password  {}\n", plan.port, plan.tls ? ", with TLS" : "", plan.user,
             plan.password.empty() ? "(as before; `edgelog-agent listen --new-password` replaces it)" : plan.password);
  if (!plan.password.empty()) fmt::print("Note the password now: only its hash is stored. ");
  fmt::print("Whoever has it can publish as any device.\n");
  if (!plan.tls)
    fmt::print("Without TLS the password travels unencrypted. If an address above is public, close the port there.\n");
  fmt::print("The input {} has the mapping {}; set that of your devices in {}.\n", plan.input, plan.mapping,
             plan.config);
}

int listen_exit_code(const Status& status) { return command_exit_code("listen", status); }

}  // namespace

// The users come first, because the agent does not start without them.
int start_listening(const ListenPlan& plan) {
  if (!plan.password.empty())
    if (const int code = io::in_child_process([&] { return listen_exit_code(store_device_password(plan)); }); code != 0)
      return code;
  const Status written =
      plan.config_text.empty() ? Ok{} : replace_for_owner(plan.config, plan.config_text, plan.config);
  if (written)
    print_device_login(plan);
  else if (!plan.password.empty())
    fmt::print("The user {} now has the password {}. Note it: only its hash is stored.\n", plan.user, plan.password);
  return listen_exit_code(written);
}

int run_listen_command(int argc, const char* const* argv) {
  const auto flags = config::parse_flags({{"data", "--data"},
                                          {"user", "--user"},
                                          {"port", "--port"},
                                          {"new_password", "--new-password", true},
                                          {"no_start", "--no-start", true}},
                                         argc, argv);
  if (!flags) return listen_exit_code(flags.error());
  if (flags->help) return std::fputs(listen_help, stdout) < 0 ? 1 : 0;
  enrol::Form given;
  for (const auto& [name, value] : flags->values) given.add(name, value);
  ListenWish wish{flags->config_file.empty() ? installed_config : flags->config_file, given.text("data")};
  if (!given.text("user").empty()) wish.user = given.text("user");
  wish.new_password = given.text("new_password") == "true";
  wish.port = text::to_number<std::uint16_t>(given.text("port")).value_or(0);
  if (wish.port == 0 && !given.text("port").empty())
    return listen_exit_code(
        Error{Code::invalid, fmt::format("--port: expected 1 to 65535, got \"{}\"", given.text("port"))});
  const auto plan = plan_listening(wish);
  if (!plan) return listen_exit_code(plan.error());
  if (const int code = start_listening(*plan); code != 0) return code;
  if (plan->is_open) return 0;  // a running agent reads the users again
  if (!plan->has_identity) return fmt::print("The port opens after `edgelog-agent enrol CODE`.\n"), 0;
  if (wish.config != installed_config || !wish.data.empty() || !given.text("no_start").empty() ||
      !can_control_service())
    return fmt::print("Start or restart the agent to open the port.\n"), 0;
  if (!start_service()) return listen_exit_code(service_failure());
  fmt::print("Restarted the service edgelog-agent.\n");
  return 0;
}

}  // namespace edgelog::agent
