#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "common/base/log.h"
#include "common/config/flags.h"
#include "common/config/nearest.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "enrol/adapters/service.h"
#include "enrol/adapters/supervisor.h"
#include "enrol/commands/commands.h"

namespace edgelog::enrol {
namespace {

struct Flag {
  std::string_view name, value;  // without a value it is a switch
  std::string_view fallback, help;
};

// clang-format off
constexpr Flag all_flags[] = {
  {"dir", "DIR", "/var/lib/edgelog-enrol", "the CA and the register; also $EDGELOG_ENROL_DIR"},
  {"site", "NAME", "", "first part of the site's event keys; default: as before, at first its name"},
  {"valid", "DURATION", "24h", "how long the code works"},
  {"replace", "", "", "the site is enrolled: its key works until the new code is used"},
  {"code-only", "", "", "print only the code"},
  {"json", "", "", "print JSON, one object a line"},
  {"force", "", "", "also a name that this server does not know"},
  {"host", "HOST", "", "the name under which sites and servers reach this server; required"},
  {"names", "HOST,...", "", "further names for Mosquitto's certificate"},
  {"port", "PORT", "8443", "for enrolment and renewal; an earlier port stays open"},
  {"mqtt-port", "PORT", "8883", "for the sites' events; an earlier port stays open"},
  {"gateway-listen", "HOST:PORT", "127.0.0.1:9192", "MQTT without TLS, for the gateway"},
  {"mosquitto-dir", "DIR", "/var/lib/edgelog-mosquitto", "Mosquitto's files; its group may read them"},
  {"import", "DIR", "", "take over CA, sites and passwords from a folder of deploy/mosquitto.py"},
  {"bundle", "FILE", "", "further secrets that the servers share, at most 256 KiB; - is standard input or output"},
  {"listen", "HOST", "", "the address to listen on; default: all"},
  {"admin", "HOST:PORT", "127.0.0.1:9443", "for /healthz, /readyz and /metrics"},
  {"lifetime", "DURATION", "365d", "of a site's certificate; it is renewed after a third"},
  {"user", "NAME", "edgelog-mosquitto", "who runs Mosquitto if root starts this"},
};
// clang-format on

struct Command {
  std::string_view name;
  std::string_view words;  // empty, one, or one with ... for several
  std::string_view help;
  Status (*run)(const Arguments&);
  std::string_view flags;  // besides --dir
  std::string_view example;
};

Status serve_command(const Arguments& arguments) {
  log::start("edgelog-enrol", log::Level::info);
  const auto lifetime = TAKE(arguments.duration("lifetime"));
  const auto admin = config::parse_endpoint(arguments.text("admin"));
  if (!admin) return Error{Code::invalid, "--admin: expected " + admin.error().what};
  TRY(io::become_owner_of(arguments.text("dir")));
  return run_service(arguments.text("dir"), {arguments.text("listen"), *admin, lifetime});
}

Status mosquitto_command(const Arguments& arguments) {
  log::start("edgelog-enrol", log::Level::info);
  return supervise_mosquitto(arguments.text("mosquitto-dir"), arguments.text("user"));
}

// clang-format off
constexpr Command all_commands[] = {
  {"invite", "NAME...", "Print a one-time code for each site", invite_command,
   "site valid replace code-only", "ams-0042 --site amsterdam-west --valid 7d"},
  {"revoke", "NAME", "Cut a site off on all servers: its connection, certificates, password and codes", revoke_command,
   "force", "ams-0042"},
  {"list", "", "List the invited, enrolled and revoked sites", list_command, "json", "| grep expired"},
  {"sign", "", "Sign each line of standard input for sites; `edgelog fleet apply` runs this", sign_command,
   "", "< orders.jsonl"},
  {"init", "HOST", "Set up the first server: the CA and Mosquitto's files; again, to add names or ports", init_command,
   "names port mqtt-port gateway-listen mosquitto-dir import", "log.example.org --import /etc/edgelog/mosquitto"},
  {"invite-server", "", "Print a one-time code with which another server gets the CA", invite_server_command,
   "bundle valid", "--valid 1h"},
  {"join", "CODE", "Set up a further server", join_command,
   "host names port mqtt-port gateway-listen mosquitto-dir bundle", "EL1-... --host log2.example.org"},
  {"forget-server", "HOST", "Take a server off the list that sites and servers use", forget_server_command,
   "", "log2.example.org"},
  {"follow-ca", "CODE", "Take the new CA of another server; `invite-server` there prints a code", follow_ca_command,
   "", "EL1-..."},
  {"ca-step", "STEP", "Do one step of replacing the CA; `edgelog agent replace-ca` runs this", ca_step_command,
   "", "survey"},
  {"renew-passwords", "", "Replace Mosquitto's own passwords; `edgelog setup --renew-secrets` runs this",
   renew_passwords_command, "", ""},
  {"serve", "", "Enrol sites, renew certificates, and copy the register between servers", serve_command,
   "listen admin lifetime", "--admin 127.0.0.1:9443"},
  {"mosquitto", "", "Run Mosquitto, reload it when its files change, and disconnect revoked sites", mosquitto_command,
   "mosquitto-dir user", "--mosquitto-dir /var/lib/edgelog-mosquitto"},
};
// clang-format on

const Flag& flag_named(std::string_view name) {
  const auto* const found = std::ranges::find(all_flags, name, &Flag::name);
  ASSERT(found != std::end(all_flags));
  return *found;
}

std::vector<std::string> flags_of(const Command& command) {
  return text::split(std::string(command.flags) + " dir", ' ');
}

std::vector<std::string> command_names() {
  std::vector<std::string> names;
  for (const Command& command : all_commands) names.emplace_back(command.name);
  return names;
}

void print_overview(std::FILE* to) {
  fmt::print(to, "edgelog-enrol: gives sites their certificates, and takes them away.\n\nCommands:\n");
  for (const Command& command : all_commands)
    fmt::print(to, "  {:<21}{}\n", fmt::format("{} {}", command.name, command.words), command.help);
  fmt::print(
      to, "\n`edgelog-enrol COMMAND --help` shows flags and an example.\nExit codes: 0 done, 1 failed, 2 refused.\n");
}

void print_help(const Command& command) {
  fmt::print("{}.\n\nUsage: edgelog-enrol {} {}\n\nFlags:\n", command.help, command.name, command.words);
  for (const std::string& name : flags_of(command)) {
    const Flag& flag = flag_named(name);
    fmt::print("  {:<28}{}{}{}\n", fmt::format("--{} {}", name, flag.value), flag.help,
               flag.fallback.empty() ? "" : "; default: ", flag.fallback);
  }
  fmt::print("\nExample:\n  sudo edgelog-enrol {} {}\n", command.name, command.example);
}

Status parse_and_run(const Command& command, int argc, const char* const* argv) {
  std::vector<config::FlagSpec> specs;
  for (const std::string& name : flags_of(command))
    specs.push_back({name, "--" + name, flag_named(name).value.empty(), name == "names"});
  Arguments arguments;
  const auto flags = TAKE(config::parse_flags(specs, argc, argv, &arguments.words));
  if (flags.help) {
    print_help(command);
    return Ok{};
  }
  const std::size_t count = arguments.words.size(), wanted = command.words.empty() ? 0 : 1;
  const bool for_settings =
      !flags.config_file.empty() || flags.check || flags.print_config || flags.print_docs || flags.version;
  if (for_settings || count < wanted || (count > wanted && !command.words.ends_with("...")))
    return Error{Code::invalid, fmt::format("expected `{} {}`; --help lists the flags", command.name, command.words)};
  for (const auto& [name, value] : flags.values)
    if (!flag_named(name).value.empty() || value != "false") arguments.flags[name] = value;
  return command.run(arguments);
}

}  // namespace

std::string Arguments::text(const std::string& flag) const {
  if (has(flag)) return flags.at(flag);
  const char* const variable = flag == "dir" ? std::getenv("EDGELOG_ENROL_DIR") : nullptr;
  return variable != nullptr ? variable : std::string(flag_named(flag).fallback);
}

Result<Duration> Arguments::duration(const std::string& flag) const {
  const auto value = config::parse_duration(text(flag));
  if (value && *value >= seconds(1) && *value <= seconds(std::int64_t{3650} * 86'400)) return *value;
  return Error{Code::invalid, fmt::format("--{}: expected a duration from 1s to 3650d, got \"{}\"", flag, text(flag))};
}

Result<std::unique_ptr<ServerFolder>> Arguments::open_home() const {
  TRY(io::become_owner_of(text("dir")));
  return ServerFolder::open(text("dir"));
}

int run_command_line(int argc, const char* const* argv) {
  const std::string_view name = argc > 1 ? argv[1] : "";
  if (name == "--version") {
    fmt::print("edgelog-enrol {}\n", EDGELOG_VERSION);
    return 0;
  }
  const auto* const command = std::ranges::find(all_commands, name, &Command::name);
  if (command == std::end(all_commands)) {
    const bool asked = name == "--help" || name == "-h";
    const std::string advice = name.empty() || name.starts_with('-') ? "" : config::did_you_mean(name, command_names());
    if (advice.empty())
      print_overview(asked ? stdout : stderr);
    else
      fmt::print(stderr, "edgelog-enrol: \"{}\" is no command{}\n", name, advice);
    return asked ? 0 : 2;
  }
  Status status = parse_and_run(*command, argc - 1, argv + 1);
  if (status && std::fflush(stdout) != 0) status = io::system_error("write", "standard output");
  if (status) return 0;
  fmt::print(stderr, "edgelog-enrol: {}\n", status.error().what);
  return status.error().code == Code::invalid || status.error().code == Code::exists ? 2 : 1;
}

}  // namespace edgelog::enrol
