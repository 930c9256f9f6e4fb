#include "edge-agent/upgrade/adapters/child.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <array>
#include <cstring>

#include "common/io/files.h"

namespace edgelog::upgrade {
namespace {

constexpr int listen_ms = 250;

Exit exit_by_signal(int number) {
  const bool sent = number == SIGKILL || number == SIGTERM || number == SIGINT || number == SIGHUP;
  return {128 + number, {sent, fmt::format("crashed: {}", ::strsignal(number)), number == SIGKILL}};
}

// An agent that somebody has stopped exits with 0.
Exit exit_by_code(int code) {
  return {code, {code == 0, fmt::format("exited with code {}{}", code, code == 2 ? ", for wrong settings" : "")}};
}

}  // namespace

LauncherSignals::LauncherSignals() {
  std::signal(SIGCHLD, SIG_DFL);  // If it were ignored, no exit code would be kept.
  sigset_t set{};
  sigemptyset(&set);
  for (const int number : {SIGTERM, SIGINT, SIGCHLD}) sigaddset(&set, number);
  ::sigprocmask(SIG_BLOCK, &set, &former_);
  descriptor_ = io::OwnedDescriptor(::signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC));
}

LauncherSignals::~LauncherSignals() { unblock(); }

void LauncherSignals::unblock() const { ::sigprocmask(SIG_SETMASK, &former_, nullptr); }

bool LauncherSignals::asked_to_stop() {
  for (signalfd_siginfo signal{}; ::read(descriptor_.get(), &signal, sizeof signal) > 0;)
    asked_ = asked_ || signal.ssi_signo != SIGCHLD;
  return asked_;
}

Result<Child> Child::fork() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return io::system_error("create a socket for", "the agent");
  io::OwnedDescriptor of_launcher(ends[0]), of_agent(ends[1]);
  const pid_t launcher = ::getpid(), id = ::fork();
  if (id < 0) return io::system_error("start", "the agent");
  if (id > 0) return Child(id, std::move(of_launcher));
  ::setsid();
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != launcher) ::_exit(1);
  return Child(0, std::move(of_agent));
}

int Child::release_socket() {
  ::fcntl(socket_.get(), F_SETFD, 0);
  return socket_.release();
}

std::optional<Vitals> Child::listen(const LauncherSignals& signals) {
  std::array<pollfd, 2> awaited{{{socket_.get(), POLLIN, 0}, {signals.descriptor(), POLLIN, 0}}};
  if (::poll(awaited.data(), awaited.size(), listen_ms) <= 0 || awaited[0].revents == 0) return std::nullopt;
  std::array<char, message_bytes_max> message{};
  const ssize_t size = ::recv(socket_.get(), message.data(), message.size(), 0);
  if (size > 0) return decode_vitals({message.data(), static_cast<std::size_t>(size)});
  if (size == 0) socket_ = io::OwnedDescriptor();  // A closed socket would end each poll at once.
  return std::nullopt;
}

void Child::ask_to_stop() const { ::send(socket_.get(), stop_message.data(), stop_message.size(), MSG_NOSIGNAL); }

// The group does not exist before the new process has made it.
void Child::kill() const {
  ::kill(-id_, SIGKILL);
  ::kill(id_, SIGKILL);
}

// Whatever it has started ends with it. Until it is reaped, no other process can have its id.
std::optional<Exit> Child::exit() const {
  siginfo_t ended{};
  if (::waitid(P_PID, static_cast<id_t>(id_), &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0)
    return std::nullopt;
  kill();
  ::waitpid(id_, nullptr, 0);
  return ended.si_code == CLD_EXITED ? exit_by_code(ended.si_status) : exit_by_signal(ended.si_status);
}

}  // namespace edgelog::upgrade
