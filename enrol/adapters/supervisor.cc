#include "enrol/adapters/supervisor.h"

#include <fmt/format.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <cstdlib>
#include <filesystem>
#include <set>

#include "common/base/backoff.h"
#include "common/base/log.h"
#include "common/enrol/pki.h"
#include "common/io/child.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/io/process.h"
#include "common/text/strings.h"
#include "enrol/adapters/running_mosquitto.h"
#include "enrol/adapters/runtime_files.h"

namespace edgelog::enrol {
namespace {

constexpr Duration watch_period = milliseconds(200), retry_pause_max = seconds(10);

Status leave_root(const std::string& folder, const std::string& user) {
  if (::geteuid() != 0 || user == "root") return Ok{};
  const passwd* const account = ::getpwnam(user.c_str());
  if (account == nullptr)
    return Error{Code::invalid, fmt::format("--user: there is no user {}, and Mosquitto must not run as root", user)};
  struct stat found{};
  if (::stat(folder.c_str(), &found) != 0) return io::system_error("open", folder);
  return io::become(account->pw_uid, found.st_gid);
}

Result<pid_t> start_mosquitto(const std::string& conf, const io::Signals& signals) {
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = std::min<rlim_t>(files.rlim_max, 1 << 20);
  ::setrlimit(RLIMIT_NOFILE, &files);
  const pid_t parent = ::getpid();
  if (auto child = io::fork_process(); !child || *child > 0) return child;
  ::prctl(PR_SET_PDEATHSIG, SIGTERM);  // nobody would apply revocations
  std::signal(SIGHUP, SIG_IGN);        // until Mosquitto handles it
  signals.unblock();
  for (const char* program : {"mosquitto", "/usr/sbin/mosquitto"})
    if (::getppid() == parent) ::execlp(program, "mosquitto", "-c", conf.c_str(), nullptr);
  LOG(error, "{}; install the package mosquitto", io::system_error("start", "mosquitto").what);
  ::_exit(127);
}

// Empty if it cannot be read.
std::string published_ca(const std::string& folder) {
  const auto pem = io::read_file(folder + "/ca.pem");
  const auto certificate = pem ? Certificate::from_pem(*pem) : std::nullopt;
  return certificate ? certificate->key().fingerprint() : "";
}

// Brings Mosquitto to the published version of its files, and does not stop trying before Mosquitto has confirmed it.
class Reloader {
 public:
  // `version` was read before Mosquitto's files were copied for its start.
  Reloader(std::string folder, RuntimeFiles& files, const std::string& version)
      : folder_(std::move(folder)),
        files_(files),
        running_(folder_, files.conf()),
        wanted_(version),
        applied_(version) {}

  // False if Mosquitto has lost its access rules and must not go on.
  bool tend(pid_t mosquitto) {
    const auto version = io::read_file(folder_ + "/version");
    if (!version && !unreadable_)
      LOG(warning, "changes of access cannot be applied: {}; let Mosquitto's user read that folder",
          version.error().what);
    unreadable_ = !version;
    if (version && *version != wanted_) {
      wanted_ = *version;
      reload_soon();
    }
    if (!due_ || io::boottime_now() < *due_) return true;
    const Status status = apply(mosquitto);
    if (status) {
      if (!std::exchange(problem_, {}).empty()) LOG(info, "Mosquitto has loaded the current files");
      due_.reset();
      return true;
    }
    due_ = io::boottime_now() + pause_;
    pause_ = backoff_pause(pause_, 1, retry_pause_max);
    if (status.error().code != Code::not_found && std::exchange(problem_, status.error().what) != status.error().what)
      LOG(warning, "a change of access is not confirmed: {}; retrying", problem_);
    return !lost_rules_;
  }

  bool needs_restart() const { return restarts_; }

  void reload_soon() {
    needs_reload_ = true;
    due_ = io::boottime_now();
    pause_ = watch_period;
  }

 private:
  // The signal comes first, because the login that confirms it may be in the new files only. Mosquitto reloads before
  // it reads from a connection that it accepts after the signal.
  Status apply(pid_t mosquitto) {
    if (needs_reload_) {
      TRY(files_.copy());
      // Only a restart ends the connections of forged certificates, whose names nobody knows.
      restarts_ = published_ca(folder_) != ca_;
      if (restarts_) return Error{Code::not_found, "Mosquitto must restart"};
      ::kill(mosquitto, SIGHUP);
    }
    const auto loaded = TAKE(running_.loaded());
    if (loaded == Loaded::stopped) return Error{Code::not_found, "Mosquitto is starting"};
    needs_reload_ = loaded != Loaded::current;
    lost_rules_ = loaded == Loaded::no_rules && had_rules_;
    if (loaded == Loaded::no_rules) return Error{Code::io, "Mosquitto enforces no access rules"};
    if (loaded == Loaded::earlier) return Error{Code::io, "Mosquitto still has earlier files"};
    had_rules_ = true;
    return disconnect_losers();
  }

  // A reload checks no open TLS connection again, but a client that takes its id ends it.
  Status disconnect_losers() {
    const std::vector<std::string> before = text::split(applied_, '\n');
    const std::set<std::string> handled(before.begin(), before.end());
    for (const std::string& loss : text::split(wanted_, '\n')) {
      if (handled.contains(loss) || loss.find(' ') == std::string::npos) continue;
      const std::string site = loss.substr(0, loss.find(' '));
      TRY(running_.disconnect(site));
      LOG(info, "{} was revoked or replaced; its connection is closed", site);
      applied_ += "\n" + loss;
    }
    applied_ = wanted_;
    return Ok{};
  }

  const std::string folder_;
  const std::string ca_ = published_ca(folder_);
  RuntimeFiles& files_;
  const RunningMosquitto running_;
  std::string wanted_, applied_;                     // texts of the file `version`
  std::optional<Instant> due_ = io::boottime_now();  // of the next attempt; nothing once Mosquitto has confirmed
  Duration pause_ = watch_period;
  std::string problem_;
  bool unreadable_ = false, restarts_ = false;
  bool needs_reload_ = false, had_rules_ = false, lost_rules_ = false;
};

enum class MosquittoEnd : std::uint8_t { stopped, new_ca };

Result<MosquittoEnd> run_mosquitto(const std::string& folder, RuntimeFiles& files, const io::Signals& signals) {
  const auto version = TAKE(io::read_file(folder + "/version"));
  TRY(files.copy());
  Reloader reloader(folder, files, version);
  const auto child = TAKE(start_mosquitto(files.conf_path(), signals));
  bool stopping = false;
  int status = 0;
  while (::waitpid(child, &status, WNOHANG) == 0) {
    const int signal = signals.wait(watch_period);
    stopping = stopping || signal == SIGINT || signal == SIGTERM;
    if (signal == SIGINT || signal == SIGTERM) ::kill(child, signal);
    if (signal == SIGHUP) reloader.reload_soon();
    if (stopping || (reloader.tend(child) && !reloader.needs_restart())) continue;
    ::kill(child, SIGKILL);
    ::waitpid(child, &status, 0);
    if (reloader.needs_restart()) return MosquittoEnd::new_ca;
    return Error{Code::io, "stopped Mosquitto, because a reload left it without access rules; its messages say why"};
  }
  if (stopping) return MosquittoEnd::stopped;
  return Error{Code::io, WIFEXITED(status) ? fmt::format("Mosquitto ended with exit code {}", WEXITSTATUS(status))
                                           : fmt::format("Mosquitto was ended by signal {}", WTERMSIG(status))};
}

}  // namespace

Status supervise_mosquitto(const std::string& given_folder, const std::string& user) {
  std::error_code ignored;
  const std::string folder = std::filesystem::absolute(given_folder, ignored);
  TRY(leave_root(folder, user));
  const char* const runtime = std::getenv("RUNTIME_DIRECTORY");
  RuntimeFiles files(folder, runtime != nullptr ? runtime : "");
  TRY(files.open());
  const io::Signals signals{SIGINT, SIGTERM, SIGHUP, SIGCHLD};
  for (;;) {
    const auto end = TAKE(run_mosquitto(folder, files, signals));
    if (end == MosquittoEnd::stopped) return Ok{};
    LOG(info, "the CA was replaced; restarting Mosquitto");
  }
}

}  // namespace edgelog::enrol
