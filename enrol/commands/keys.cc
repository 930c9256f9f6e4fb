// The steps of `edgelog agent replace-ca` and `edgelog setup --renew-secrets` that touch the server's folder.
// docs/internals/decisions/keys.md says what a kill leaves at each.
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>

#include "common/enrol/client.h"
#include "common/enrol/workers_ca.h"
#include "common/io/child.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/text/strings.h"
#include "enrol/adapters/peer.h"
#include "enrol/adapters/request_handler.h"
#include "enrol/adapters/running_mosquitto.h"
#include "enrol/commands/commands.h"

namespace edgelog::enrol {
namespace {

constexpr const char *next_ca_file = "ca.next", *replacing_file = "ca.replacing";
constexpr std::size_t former_cas_max = 32;

Status remove_from(const ServerFolder& home, const char* name) {
  std::error_code failure;
  std::filesystem::remove_all(home.path(name), failure);
  if (!failure) return Ok{};
  return Error{Code::io, fmt::format("delete {}: {}", home.path(name), failure.message())};
}

// The file `ca.replacing` names the successor.
bool has_switched(const ServerFolder& home) {
  const auto successor = io::read_file(home.path(replacing_file));
  return successor && *successor == home.authority().id();
}

void survey_site(const std::string& name, const Site& site, Form& survey) {
  if (site.pending() != nullptr && io::wall_now() < site.pending()->expires) survey.add("invited", name);
  const Credential* const current = site.current();
  if (current == nullptr) return;
  survey.add(current->trusts.empty() ? "stranded" : "follows", name);
  if (current->lacks_invitation()) survey.add("uninvited", name);
}

Status copy_all_registers(ServerFolder& home) {
  const auto others = TAKE(Peer::addresses(home));
  for (const std::string& address : others)
    if (const Status pulled = Peer(home, address).pull(); !pulled)
      return Error{Code::io,
                   pulled.error().what +
                       ". All servers must run, with the same CA. After an earlier "
                       "replacement, see `edgelog-enrol follow-ca --help`; for one that is gone, `forget-server`"};
  return Ok{};
}

Result<Form> survey_sites(ServerFolder& home) {
  if (has_switched(home)) return Form{{"switched", "1"}};
  TRY(copy_all_registers(home));
  Form survey;
  TRY(home.locked([&](const Register& known) {
    for (const auto& [name, site] : known.sites()) survey_site(name, site, survey);
    return Ok{};
  }));
  return survey;
}

// The key of an interrupted run is not used, since it may have lain in backups for long.
Result<Form> prepare_successor(const ServerFolder& home) {
  if (home.authority().former_keys().size() >= former_cas_max)
    return Error{Code::invalid, fmt::format("the CA was replaced {} times, which is the limit", former_cas_max)};
  const Authority next = home.authority().successor();
  TRY(io::replace_file(home.path(next_ca_file), next.key_file_text()));
  TRY(io::replace_file(home.path(replacing_file), next.id()));
  return Form{};
}

// An earlier code for a joining server would fetch the new key. `home` is outdated afterwards.
Status put_in_force(ServerFolder& home, const std::string& key_text) {
  const auto next = Authority::from_pem(key_text, "");
  if (next && next->id() == home.authority().id()) return Ok{};
  if (!next || !next->succeeds(home.authority()))
    return Error{Code::invalid, "that CA is no successor of this server's; nothing was changed"};
  return home.locked([&](const Register&) -> Status {
    TRY(remove_from(home, "joins"));
    return io::replace_file(home.path("ca.key"), key_text);
  });
}

Result<std::unique_ptr<ServerFolder>> reopen_and_publish(const Arguments& arguments) {
  auto home = arguments.open_home();
  TRY(home);
  TRY(remove_from(**home, next_ca_file));
  TRY((*home)->learn({}));
  if (const Status applied = confirm_access((*home)->mosquitto_folder(), seconds(60)); !applied)
    return Error{Code::io, "Mosquitto may still accept the old CA: " + applied.error().what};
  return home;
}

Result<Form> switch_to_successor(const Arguments& arguments, ServerFolder& before) {
  if (!has_switched(before)) {
    const auto next = TAKE(io::read_file(before.path(next_ca_file)));
    TRY(put_in_force(before, next));
  }
  const auto home = TAKE(reopen_and_publish(arguments));
  const auto others = TAKE(Peer::addresses(*home));
  Form answer{{"former", home->authority().former_keys().at(0).public_pem()}};
  for (const std::string& address : others) {
    const auto invitation = TAKE(invite_server(*home, "", seconds(3600)));
    answer.add("server", fmt::format("{}: sudo edgelog-enrol follow-ca {}", address, invitation.code()));
  }
  return answer;
}

Result<Form> run_ca_step(const Arguments& arguments, ServerFolder& home) {
  const std::string& step = arguments.words[0];
  if (step == "survey") return survey_sites(home);
  if (step == "prepare") return prepare_successor(home);
  if (step == "switch") return switch_to_successor(arguments, home);
  if (step != "end") return Error{Code::invalid, "expected survey, prepare, switch or end, got " + step};
  TRY(remove_from(home, next_ca_file));
  TRY(remove_from(home, replacing_file));
  return Form{};
}

// A script may be faster than the other server's service, which restarts with its new CA.
Result<Form> fetch_shared_files(const Invitation& invitation, const std::string& folder) {
  constexpr int attempts_max = 10;
  for (int attempt = 1;; ++attempt) {
    auto answer = ask_to_join(invitation, folder);
    if (answer || answer.error().code != Code::io || attempt == attempts_max) return answer;
    fmt::print(stderr, "{}; retrying in 3 s\n", answer.error().what);
    ::sleep(3);  // allow: sleep, because the command has nothing else to do
  }
}

Status follow_ca(const Arguments& arguments) {
  const auto invitation = TAKE(Invitation::from_code(arguments.words[0], Guest::server));
  const auto before = TAKE(arguments.open_home());
  if (before->authority().key().fingerprint() != invitation.service.ca_fingerprint) {
    const auto answer = TAKE(fetch_shared_files(invitation, arguments.text("dir")));
    TRY(put_in_force(*before, answer.text("ca.key")));
  }
  const auto home = TAKE(reopen_and_publish(arguments));
  fmt::print("{} has the new CA, and refuses the old one.\n", home->address());
  return Ok{};
}

Status renew_password(const ServerFolder& home, const std::string& user) {
  const auto before = TAKE(io::read_file(home.path("passwd")));
  const std::string password = text::hex(random_bytes(16));
  std::string after;
  for (const std::string& line : text::split(before, '\n'))
    after += line.starts_with(user + ':') ? password_line(user, password) : line + '\n';
  TRY(io::replace_file(home.path(user + ".password"), password + '\n'));
  return io::replace_file(home.path("passwd"), after);
}

Status renew_own_passwords(const ServerFolder& home, const Register& known) {
  TRY(renew_password(home, "gateway"));
  TRY(renew_password(home, "monitor"));
  TRY(remove_from(home, "joins"));
  TRY(io::replace_file(home.mosquitto_folder() + "/supervisor.password", text::hex(random_bytes(16)) + '\n', 0640));
  // With a mistake in `passwd`, its last good version and the old passwords would stay in use.
  if (const auto mistakes = home.review_edits(); !mistakes.empty()) return Error{Code::invalid, mistakes.front()};
  return home.publish(known);
}

}  // namespace

Status ca_step_command(const Arguments& arguments) {
  const auto home = TAKE(arguments.open_home());
  const auto answer = TAKE(run_ca_step(arguments, *home));
  fmt::print("{}\n", answer.encode());
  return Ok{};
}

// The child gives up root for the owner of the folder, and only root may write the workers' copy of the CA.
Status follow_ca_command(const Arguments& arguments) {
  constexpr int exit_refused = 2;
  const int code = io::in_child_process([&] {
    const Status followed = follow_ca(arguments);
    if (followed) return std::fflush(stdout) == 0 ? 0 : 1;
    fmt::print(stderr, "edgelog-enrol: {}\n", followed.error().what);
    return followed.error().code == Code::invalid ? exit_refused : 1;
  });
  if (code != 0)
    return Error{code == exit_refused ? Code::invalid : Code::io, "correct that, and run this command again"};
  return refresh_workers_ca(arguments.text("dir"));
}

Status renew_passwords_command(const Arguments& arguments) {
  const auto home = TAKE(arguments.open_home());
  return home->locked([&](const Register& known) { return renew_own_passwords(*home, known); });
}

}  // namespace edgelog::enrol
