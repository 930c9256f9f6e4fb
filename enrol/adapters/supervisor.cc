#include "enrol/adapters/supervisor.h"

#include <fmt/format.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <cstdlib>
#include <set>

#include "common/base/log.h"
#include "common/config/quantity.h"
#include "common/enrol/files.h"
#include "common/io/process.h"
#include "common/mqtt/packets.h"
#include "common/net/exchange.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "enrol/adapters/runtime_files.h"
#include "enrol/core/mosquitto_text.h"

namespace edgelog::enrol {
namespace {

constexpr Duration watch_period = milliseconds(200);

Status leave_root(const std::string& folder, const std::string& user) {
  if (::geteuid() != 0 || user == "root") return Ok{};
  const passwd* const account = ::getpwnam(user.c_str());
  if (account == nullptr)
    return Error{Code::invalid, fmt::format("--user: there is no user {}, and Mosquitto must not run as root", user)};
  struct stat found{};
  if (::stat(folder.c_str(), &found) != 0) return system_error("open", folder);
  return become(account->pw_uid, found.st_gid);
}

Result<pid_t> start_mosquitto(const std::string& conf, const io::Signals& signals) {
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = std::min<rlim_t>(files.rlim_max, 1 << 20);
  ::setrlimit(RLIMIT_NOFILE, &files);
  const pid_t parent = ::getpid(), child = ::fork();
  if (child < 0) return system_error("start", "mosquitto");
  if (child > 0) return child;
  ::prctl(PR_SET_PDEATHSIG, SIGTERM);  // nobody would apply revocations
  std::signal(SIGHUP, SIG_IGN);        // until Mosquitto handles it
  signals.unblock();
  for (const char* program : {"mosquitto", "/usr/sbin/mosquitto"})
    if (::getppid() == parent) ::execlp(program, "mosquitto", "-c", conf.c_str(), nullptr);
  LOG(error, "{}; install the package mosquitto", system_error("start", "mosquitto").what);
  ::_exit(127);
}

class Reloader {
 public:
  // Before Mosquitto reads its files.
  static Result<Reloader> open(const std::string& folder, const RuntimeFiles& files) {
    const auto version = read_file(folder + "/version"), conf = read_file(folder + "/mosquitto.conf");
    const auto password = config::read_secret(folder + "/supervisor.password");
    for (const auto* each : {&conf, &version, &password}) TRY(*each);
    const auto listener = find_listener(*conf, false);
    if (!listener)
      return Error{Code::invalid, folder + "/mosquitto.conf: expected a listener without TLS, such as the gateway's"};
    const std::string host = listener->host.empty() ? "127.0.0.1" : listener->host;
    TRY(files.copy());
    return Reloader(folder, files, {host, listener->port}, *password, *version);
  }

  void tend(pid_t mosquitto) {
    const Status status = apply(mosquitto);
    const std::string trouble = status ? "" : status.error().what;
    if (std::exchange(trouble_, trouble) != trouble && !status)
      LOG(warning, "cannot reload Mosquitto: {}; retrying", trouble);
  }

  void reload_soon() { asked_ = true; }

 private:
  Reloader(std::string folder, RuntimeFiles files, Address address, std::string password, std::string version)
      : folder_(std::move(folder)),
        address_(std::move(address)),
        password_(std::move(password)),
        version_(std::move(version)),
        files_(std::move(files)) {}

  // A reload checks no open TLS connection again, but a client that takes its id ends it. Mosquitto reloads before
  // it reads from a connection that it accepts after the signal, so the site cannot come back.
  Status apply(pid_t mosquitto) {
    const auto version = read_file(folder_ + "/version");
    TRY(version);
    if (*version == version_) return asked_ ? reload(mosquitto) : Ok{};
    TRY(take_id(supervisor_user));  // it has started, and handles signals
    TRY(reload(mosquitto));
    const std::vector<std::string> before = text::split(version_, '\n'), now = text::split(*version, '\n');
    const std::set<std::string> handled(before.begin(), before.end());
    for (const std::string& loss : now) {
      if (handled.contains(loss) || loss.find(' ') == std::string::npos) continue;
      const std::string site = loss.substr(0, loss.find(' '));
      TRY(take_id(site));
      LOG(info, "{} was revoked or replaced; its connection is closed", site);
    }
    version_ = *version;
    return Ok{};
  }

  Status reload(pid_t mosquitto) {
    TRY(files_.copy());
    asked_ = false;
    ::kill(mosquitto, SIGHUP);
    return Ok{};
  }

  Status take_id(std::string_view id) const {
    mqtt::Connect connect;
    connect.level = 4;
    connect.client_id = id;
    connect.user = supervisor_user;
    connect.password = as_bytes(password_);
    Buffer packet;
    mqtt::encode(connect, mqtt::Version::v311, packet);
    constexpr std::string_view accepted{"\x20\2\0\0", 4};  // CONNACK
    const auto is_complete = [&](std::string_view answer) { return answer.size() >= accepted.size(); };
    const auto answer = io::exchange(address_, {as_text(packet), is_complete, seconds(10)});
    if (answer && answer->starts_with(accepted)) return Ok{};
    const std::string server = text::host_and_port(address_.host, address_.port);
    if (!answer) return Error{Code::io, fmt::format("{}: {}", server, answer.error().what)};
    return Error{Code::io, fmt::format("{} does not let {} log in", server, supervisor_user)};
  }

  std::string folder_;
  Address address_;
  std::string password_;
  std::string version_;  // that Mosquitto has
  RuntimeFiles files_;
  std::string trouble_;
  bool asked_ = false;  // to reload, by the operator
};

}  // namespace

Status supervise_mosquitto(const std::string& folder, const std::string& user) {
  TRY(leave_root(folder, user));
  const char* const runtime = std::getenv("RUNTIME_DIRECTORY");
  const RuntimeFiles files(folder, runtime != nullptr ? runtime : "");
  auto reloader = Reloader::open(folder, files);
  TRY(reloader);
  TRY(files.disable_tickets());
  const io::Signals signals{SIGINT, SIGTERM, SIGHUP, SIGCHLD};
  const auto child = start_mosquitto(files.conf(), signals);
  TRY(child);
  bool stopping = false;
  int status = 0;
  while (::waitpid(*child, &status, WNOHANG) == 0) {
    const int signal = signals.wait(watch_period);
    stopping = stopping || signal == SIGINT || signal == SIGTERM;
    if (signal == SIGINT || signal == SIGTERM) ::kill(*child, signal);
    if (signal == SIGHUP) reloader->reload_soon();
    if (!stopping) reloader->tend(*child);
  }
  if (stopping) return Ok{};
  return Error{Code::io, WIFEXITED(status) ? fmt::format("Mosquitto ended with exit code {}", WEXITSTATUS(status))
                                           : fmt::format("Mosquitto was ended by signal {}", WTERMSIG(status))};
}

}  // namespace edgelog::enrol
