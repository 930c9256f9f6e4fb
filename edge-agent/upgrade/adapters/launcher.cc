#include "edge-agent/upgrade/adapters/launcher.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <utility>

#include "common/base/log.h"
#include "common/io/files.h"
#include "common/io/loop.h"
#include "common/release/tree.h"
#include "edge-agent/upgrade/adapters/child.h"
#include "edge-agent/upgrade/adapters/command_line.h"
#include "edge-agent/upgrade/adapters/consent.h"
#include "edge-agent/upgrade/adapters/copies.h"
#include "edge-agent/upgrade/adapters/download_file.h"
#include "edge-agent/upgrade/adapters/program.h"
#include "edge-agent/upgrade/download_pace.h"

namespace edgelog::upgrade {
namespace {

using Launched = std::variant<Launch, int>;

constexpr int exit_in_use = 75, exit_cannot_execute = 126;
constexpr Duration stop_timeout = seconds(12);  // The agent hears it within a second, and gives up after five more.
constexpr Duration repair_period = seconds(86'400);

int failure(const Error& error) {
  LOG(error, "{}", error.what);
  return error.code == Code::locked ? exit_in_use : EXIT_FAILURE;
}

// The processes of a launcher that was killed take a moment to end.
Result<io::OwnedDescriptor> take_lock(const std::string& path) {
  constexpr int attempts = 30, pause_ms = 100;
  io::OwnedDescriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file) return io::system_error("open", path);
  for (int i = 0; i < attempts; ++i) {
    if (::flock(file.get(), LOCK_EX | LOCK_NB) == 0) return file;
    ::poll(nullptr, 0, pause_ms);
  }
  return Error{Code::locked, path + ": another agent runs on this folder"};
}

// U1: nothing in the data folder is read as root.
Status become_agent(const std::string& data) {
  TRY(io::become_owner_of(data));
  struct stat found{};
  if (::stat(data.c_str(), &found) != 0) return io::system_error("read", data);
  if (found.st_uid != 0 && found.st_uid == ::geteuid() && ::getegid() != 0) return Ok{};
  return Error{Code::invalid,
               fmt::format("{} must belong to the agent's user and group, and neither may be root", data)};
}

// Downloaded code gets nothing that root has opened, and cannot gain privileges through another program.
void confine(int socket) {
  constexpr long descriptors_max = 1 << 16;
  for (auto other = static_cast<int>(std::min(::sysconf(_SC_OPEN_MAX), descriptors_max)); --other > STDERR_FILENO;)
    if (other != socket) ::close(other);
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
}

bool forbids_programs(const std::string& folder) {
  struct statvfs found{};
  return ::statvfs(folder.c_str(), &found) == 0 && (found.f_flag & ST_NOEXEC) != 0;
}

void log_change(const State& state) {
  const std::string& number = state.version.number;
  if (state.phase == Phase::passed) LOG(info, "version {} has passed its trial", number);
  if (state.phase == Phase::applied) LOG(info, "version {} is applied", number);
  if (state.phase == Phase::refused) LOG(warning, "version {} is refused: {}", number, state.reason);
  if (state.phase == Phase::reverted) LOG(warning, "version {} is reverted: {}", number, state.reason);
  if (state.phase == Phase::doubt || state.phase == Phase::retreat)
    LOG(warning, "version {}: {}; going back", number, state.reason);
  if (state.phase == Phase::postponed) LOG(warning, "version {} is tried again later: {}", number, state.reason);
}

class Launcher {
 public:
  Launcher(char** argv, CommandLine line, Consent consent, const fleet::Version& version)
      : argv_(argv),
        line_(std::move(line)),
        consent_(std::move(consent)),
        version_(version),
        copies_(line_.data, consent_.keys) {}

  Launched run() {
    if (!line_.runs_once)
      if (const Status locked = lock(); !locked) return failure(locked.error());
    Supervisor supervisor(copies_.state(), version_, consent_.on,
                          {[this] { return copies_.first().offer(); }, std::bind_front(&Copies::check, &copies_),
                           std::bind_front(&Copies::check_rehearsal, &copies_), std::bind_front(&Launcher::save, this),
                           [this] { return is_short_of_room(); }});
    while (true) {
      const auto start = line_.runs_once ? supervisor.settled_start() : supervisor.next_start();
      if (!start) return failure(start.error());
      if (line_.runs_once && start->role == Role::installed) return Launch{};
      if (!line_.runs_once) prepare(supervisor, *start);
      auto child = Child::fork();
      if (!child) return failure(child.error());
      if (child->is_this_process()) return run_agent(*start, launch_of(*start, supervisor, child->release_socket()));
      const Exit exit = watch(*child, supervisor, *start);
      if (signals_.asked_to_stop() || line_.runs_once || !supervisor.ended(exit.ending)) return exit.code;
    }
  }

 private:
  // An agent without a launcher may hold the data folder, and a trial beside it would fail for no fault of its own.
  // A lock that cannot be made, on a full or damaged disk, must not keep the good version from starting.
  Status lock() {
    auto own = io::make_folder(copies_.first().path()) ? take_lock(copies_.first().at("lock")) : io::OwnedDescriptor();
    if (!own && own.error().code == Code::locked) return own.error();
    if (own) lock_ = std::move(*own);
    const auto of_agent = take_lock(line_.data + "/lock");
    if (!of_agent && of_agent.error().code == Code::locked) return of_agent.error();
    return Ok{};
  }

  bool is_short_of_room() const { return room_for({free_bytes_at(line_.data)}) == Room::give_back; }

  Status save(const State& state) const {
    const State before = copies_.first().state();
    if (state.phase != before.phase || state.serial != before.serial) log_change(state);
    if (state.probation.crashes > before.probation.crashes)
      LOG(warning, "version {} has failed on probation; the site goes back after {} such failures", state.good.number,
          Supervisor::crashes_max);
    Status saved = copies_.save(state);
    if (!saved) LOG(warning, "{}", saved.error().what);
    return saved;
  }

  void remove_unneeded(const Supervisor& supervisor) const {
    // A state that cannot be read is no proof that a version is not needed.
    if (supervisor.state() != State{}) copies_.remove_versions_but(std::bind_front(&Supervisor::needs, &supervisor));
    if (!consent_.on)
      for (const char* name : {"download", "unpacking"}) copies_.first().remove(name);
  }

  // The agent runs whether this succeeds or not.
  void repair(const Supervisor& supervisor, const Start& start) {
    next_repair_ = io::boottime_now() + repair_period;
    Status repaired = copies_.repair_state(supervisor.state());
    if (repaired && start.role == Role::good) repaired = copies_.repair_files(start, free_bytes_at(line_.data));
    if (!repaired) LOG(warning, "{}; trying again in a day", repaired.error().what);
  }

  void prepare(const Supervisor& supervisor, const Start& start) {
    remove_unneeded(supervisor);
    copies_.clear_rehearsal(supervisor.state());
    repair(supervisor, start);
    if (start.role == Role::trial) copies_.prepare_rehearsal();
    if (start.role != Role::installed)
      LOG(info, "starting version {}{}", start.version.number, start.role == Role::trial ? " on trial" : "");
  }

  Launch launch_of(const Start& start, const Supervisor& supervisor, int socket) const {
    Launch launch{start.role, socket, "", supervisor.kept(), start.files.digest, consent_.obstacle};
    launch.on_probation = start.on_probation;
    launch.came_from = start.came_from;
    if (start.role == Role::good && start.files.folder != copies_.first().at(name_of(start.version)))
      launch.note = "its files were damaged, so it has started from their spare copy; check the site's disk";
    if (!consent_.on || line_.runs_once) return launch;
    launch.falls_back = true;
    launch.key = consent_.keys.front().public_pem();
    if (forbids_programs(line_.data)) launch.obstacle = line_.data + " is mounted with noexec";
    if (start.role == Role::installed && !own_archive().empty())
      if (const auto found = release::digest_of_folder(own_archive())) launch.digest = found->sha256;
    return launch;
  }

  // In the new process.
  Launch run_agent(const Start& start, Launch launch) {
    if (start.role == Role::installed) {
      ::prctl(PR_SET_DUMPABLE, 1);  // A process that was root could not read its own counters in /proc.
      return launch;
    }
    signals_.unblock();
    confine(launch.socket);
    std::string program = start.files.folder + "/bin/edgelog-agent";
    argv_[0] = program.data();
    ::setenv(launch_variable, encode(launch).c_str(), 1);
    ::execv(program.c_str(), argv_);
    LOG(error, "{}", io::system_error("start", program).what);
    ::_exit(exit_cannot_execute);
  }

  Exit watch(Child& child, Supervisor& supervisor, const Start& running) {
    Instant kill_at = never;
    while (true) {
      const auto vitals = child.listen(signals_);
      const auto exit = child.exit();
      const bool stopping = signals_.asked_to_stop();
      if (exit) return *exit;
      const Instant now = io::boottime_now();
      const bool supervises = !stopping && !line_.runs_once;
      if (supervises) advance_trial(supervisor, now, vitals);
      if (supervises && running.role == Role::good) tend_copies(supervisor, running, now);
      if (kill_at == never && (stopping || supervisor.child_action() == ChildAction::stop)) {
        child.ask_to_stop();
        kill_at = now + stop_timeout;
      }
      if (now >= kill_at || supervisor.child_action() == ChildAction::kill) child.kill();
    }
  }

  void advance_trial(Supervisor& supervisor, Instant now, const std::optional<Vitals>& vitals) const {
    const State before = supervisor.state();
    supervisor.tick(now);
    if (vitals) supervisor.heard(*vitals);
    if (supervisor.state() != before && supervisor.child_action() == ChildAction::run) remove_unneeded(supervisor);
  }

  // A site may run for years without a start, which is time enough for damage to both copies.
  void tend_copies(const Supervisor& supervisor, const Start& running, Instant now) {
    const bool is_short = is_short_of_room();
    if (!std::exchange(was_short_, is_short) && is_short) copies_.give_spare_back(running);
    if (now < next_repair_) return;
    const auto intact = supervisor.settled_start();
    if (!intact) LOG(error, "the next start will fail: {}", intact.error().what);
    repair(supervisor, intact ? *intact : Start{});
  }

  char** const argv_;
  const CommandLine line_;
  const Consent consent_;
  const fleet::Version& version_;
  const Copies copies_;
  Instant next_repair_ = never;
  bool was_short_ = false;  // of room on the disk
  LauncherSignals signals_;
  io::OwnedDescriptor lock_;
};

std::optional<Launch> inherited_launch() {
  const char* const text = std::getenv(launch_variable);
  if (text == nullptr) return std::nullopt;
  // A launch that cannot be read must neither start a second launcher nor allow a migration.
  Launch launch = decode_launch(text).value_or(Launch{Role::trial});
  ::unsetenv(launch_variable);
  if (launch.socket >= 0) ::fcntl(launch.socket, F_SETFD, FD_CLOEXEC);
  return launch;
}

}  // namespace

std::variant<Launch, int> launch(char** argv, const fleet::Version& version) {
  if (auto inherited = inherited_launch()) return std::move(*inherited);
  CommandLine line = read_command_line(argv);
  if (line.config_file.empty()) return Launch{};
  auto consent = read_consent(consent_path(line.config_file));
  if (!consent && consent.error().code == Code::not_found) return Launch{};
  line = with_settings(std::move(line));
  if (line.data.empty()) return Launch{};
  log::start("edgelog-agent", log::Level::info);
  const Status ready = consent ? become_agent(line.data) : Status(consent.error());
  if (ready) return Launcher(argv, std::move(line), std::move(*consent), version).run();
  if (consent && !consent->on) return Launch{};
  LOG(warning, "this site cannot take upgrades: {}", ready.error().what);
  if (!consent) {  // U11
    Consent none{false, keys_of_root(consent_path(line.config_file)), ready.error().what};
    if (!none.keys.empty() && become_agent(line.data) && is_newer(Copies(line.data, none.keys).state().good, version))
      return Launcher(argv, std::move(line), std::move(none), version).run();
  }
  return Launch{.obstacle = ready.error().what};
}

}  // namespace edgelog::upgrade
