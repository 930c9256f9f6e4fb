#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "common/enrol/client.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "enrol/adapters/import.h"
#include "enrol/adapters/peer.h"
#include "enrol/adapters/request_handler.h"
#include "enrol/adapters/running_mosquitto.h"
#include "enrol/commands/commands.h"
#include "enrol/commands/plan.h"

namespace edgelog::enrol {
namespace {

constexpr std::size_t bundle_bytes_max = 256 << 10;

// ca.key comes last: a folder that has it is complete.
Status write_origin(const std::string& folder, const Origin& origin) {
  TRY(RegisterFile::create(folder + "/register"));
  RegisterFile file(folder + "/register");
  TRY(file.locked([&](const Register&) { return file.append(origin.facts); }));
  for (const std::string name : shared_files)
    if (name != "ca.key") TRY(io::replace_file(folder + "/" + name, origin.files.text(name)));
  return io::replace_file(folder + "/ca.key", origin.files.text("ca.key"));
}

Status make_folders(const Plan& plan) {
  TRY(io::make_folder(plan.mosquitto_folder, 0750));
  return io::make_folder(plan.folder);
}

Result<std::unique_ptr<ServerFolder>> settle_server(const Plan& plan, const Origin& origin) {
  if (!plan.new_conf.empty()) TRY(io::replace_file(plan.mosquitto_folder + "/mosquitto.conf", plan.new_conf, 0640));
  const auto earlier = ServerFolder::open(plan.folder);
  const std::string old_address = earlier ? (*earlier)->address() : plan.address;
  TRY(ServerFolder::settle(plan.folder, plan.address, plan.mosquitto_folder));
  auto home = ServerFolder::open(plan.folder);
  if (!home) return home.error();
  const Status done = (*home)->locked([&](const Register& known) -> Status {
    std::set<std::string> hosts(plan.hosts.begin(), plan.hosts.end());
    hosts.insert(origin.hosts.begin(), origin.hosts.end());
    const Server own{plan.address, text::host_and_port(plan.host, plan.mqtt_port), {hosts.begin(), hosts.end()}};
    std::vector<Fact> facts{known.announce(own, io::wall_now())};
    if (old_address != plan.address) facts.push_back(known.forget(old_address, io::wall_now()));
    TRY((*home)->append(facts));
    for (const std::string& mistake : (*home)->review_edits()) fmt::print(stderr, "Warning: {}.\n", mistake);
    return (*home)->publish(known);
  });
  TRY(done);
  // Before the first run, the Mosquitto on these ports is an earlier installation's.
  if (const Status applied = earlier ? confirm_access(plan.mosquitto_folder, seconds(10)) : Ok{}; !applied)
    return Error{Code::io, "the settings are stored, but not yet in effect: " + applied.error().what};
  fmt::print(stderr, "Sites reach this server at {}: open ports {} (events) and {} (enrolment) to them.\n", plan.host,
             plan.mqtt_port, plan.address.substr(plan.address.rfind(':') + 1));
  return home;
}

// Nothing if the folder has no CA yet.
std::optional<std::string> ca_fingerprint_in(const std::string& folder) {
  const auto text = io::read_file(folder + "/ca.key");
  const auto key = text ? Key::from_private_pem(*text) : std::nullopt;
  return io::file_exists(folder + "/ca.key") ? std::optional(key ? key->fingerprint() : "") : std::nullopt;
}

Error other_authority(const std::string& folder) {
  return {Code::exists, fmt::format("{} has another CA already. To give it up, and with it all sites enrolled here, "
                                    "empty that folder and Mosquitto's",
                                    folder)};
}

Result<io::OwnedDescriptor> open_bundle_output(const std::string& path) {
  constexpr int flags = O_WRONLY | O_CREAT | O_CLOEXEC;
  io::OwnedDescriptor file(path == "-" ? ::dup(STDOUT_FILENO)
                                       : ::open(path.empty() ? "/dev/null" : path.c_str(), flags, 0600));
  if (!file) return io::system_error("create", path);
  return file;
}

}  // namespace

// The claim is on disk before it is sent, so that this machine can ask again.
Result<Form> ask_to_join(const Invitation& invitation, const std::string& folder) {
  const std::string path = folder + "/claim";
  if (!io::file_exists(path)) TRY(io::replace_file(path, text::hex(random_bytes(16))));
  const auto claim = TAKE(io::read_file(path));
  return call(invitation.service, "/v1/join", {{"secret", invitation.secret}, {"claim", claim}});
}

Status init_command(const Arguments& arguments) {
  TRY(trusted_now());
  const bool imports = arguments.has("import");
  const auto origin = imports ? import_origin(arguments.text("import")) : new_server_credentials();  // while still root
  TRY(origin);
  const bool brings_ca = imports && io::file_exists(arguments.text("import") + "/ca.key");
  TRY(io::become_owner_of(arguments.text("dir")));
  const auto plan = TAKE(read_plan(arguments, arguments.words[0], origin->conf));
  const auto present = ca_fingerprint_in(plan.folder);
  if (present && brings_ca && *present != Key::from_private_pem(origin->files.text("ca.key")).value().fingerprint())
    return other_authority(plan.folder);
  TRY(make_folders(plan));
  if (!present) TRY(write_origin(plan.folder, *origin));
  if (present && imports) fmt::print(stderr, "{} is set up already: no sites were imported.\n", plan.folder);
  const auto home = settle_server(plan, *origin);
  if (!home) return home.error();
  return Ok{};
}

Status join_command(const Arguments& arguments) {
  const auto invitation = TAKE(Invitation::from_code(arguments.words[0], Guest::server));
  if (!arguments.has("host"))
    return Error{Code::invalid, "--host: expected the name under which sites reach this server"};
  TRY(trusted_now());
  const auto output = open_bundle_output(arguments.text("bundle"));  // while still root
  if (!output) return output.error();
  TRY(io::become_owner_of(arguments.text("dir")));
  const auto plan = TAKE(read_plan(arguments, arguments.text("host"), ""));
  if (plan.address == invitation.service.address)
    return Error{Code::invalid,
                 fmt::format("--host: {} is the server that invited; expected this one's own name", plan.host)};
  const auto present = ca_fingerprint_in(plan.folder);
  if (present && *present != invitation.service.ca_fingerprint) return other_authority(plan.folder);
  TRY(make_folders(plan));
  const auto answer = TAKE(ask_to_join(invitation, plan.folder));
  const Origin origin{answer};
  if (!present) TRY(write_origin(plan.folder, origin));
  if (arguments.text("bundle") != "-") std::ignore = ::ftruncate(output->get(), 0);  // it may be a device
  TRY(io::write_all(output->get(), answer.text("bundle"), arguments.text("bundle")));
  const auto home = TAKE(settle_server(plan, origin));
  return Peer(*home, invitation.service.address).pull();
}

Status invite_server_command(const Arguments& arguments) {
  const auto valid = TAKE(arguments.duration("valid"));
  const std::string path = arguments.text("bundle");
  const auto bundle =
      path.empty() ? std::string() : io::read_file(path == "-" ? "/dev/stdin" : path);  // while still root
  TRY(bundle);
  if (bundle->size() > bundle_bytes_max)
    return Error{Code::invalid,
                 fmt::format("--bundle: expected at most {} bytes, got {}", bundle_bytes_max, bundle->size())};
  const auto home = TAKE(arguments.open_home());
  const auto invitation = TAKE(invite_server(*home, *bundle, valid));
  fmt::print("{}\n", invitation.code());
  return Ok{};
}

Status forget_server_command(const Arguments& arguments) {
  const auto opened = TAKE(arguments.open_home());
  ServerFolder& home = *opened;
  const auto others = TAKE(Peer::addresses(home));
  const std::string& host = arguments.words[0];
  const auto named = [&](const std::string& address) {
    return address == host || address.substr(0, address.rfind(':')) == host;
  };
  if (std::ranges::count_if(others, named) != 1)
    return Error{Code::invalid,
                 fmt::format("expected one of the other servers ({}), got {}", fmt::join(others, ", "), host)};
  const std::string address = *std::ranges::find_if(others, named);
  Fact fact;
  TRY(home.locked([&](const Register& known) {
    fact = known.forget(address, io::wall_now());
    return home.append({fact});
  }));
  fmt::print("Forgot {}. It still has the CA's key: erase its disk, or run `edgelog agent replace-ca`.\n", address);
  return tell_servers(home, {fact}, "names " + address + " to sites");
}

Status tell_servers(ServerFolder& home, const std::vector<Fact>& facts, const std::string& meanwhile) {
  const auto addresses = TAKE(Peer::addresses(home));
  std::vector<std::string> missed;
  for (const std::string& address : addresses) {
    const Status told = Peer(home, address).tell(facts);
    fmt::print("{} {}\n", told ? "Also on" : "Not yet on", told ? address : told.error().what);
    if (!told) missed.push_back(address);
  }
  if (missed.empty()) return Ok{};
  std::fflush(stdout);
  return Error{Code::io, fmt::format("not reached: {}. Such a server still {} until its edgelog-enrol reaches another "
                                     "server and its Mosquitto reloads; then it catches up by itself. If it is gone "
                                     "for good, run "
                                     "`edgelog-enrol forget-server HOST`",
                                     fmt::join(missed, ", "), meanwhile)};
}

}  // namespace edgelog::enrol
