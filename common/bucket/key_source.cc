#include "common/bucket/key_source.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <csignal>

#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/io/loop.h"

namespace edgelog::bucket {
namespace {

constexpr Duration command_timeout = seconds(30), command_pause = seconds(2);
constexpr std::int64_t renewal_lead_ms = 300'000;
constexpr std::size_t command_output_max = 64 << 10;

// The shell gets a process group of its own, so that a timeout also ends its children. Its errors go to our log.
Result<pid_t> start_shell(std::string command, const io::OwnedDescriptor& output) {
  posix_spawn_file_actions_t actions{};
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, output.get(), STDOUT_FILENO);
  ::posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawnattr_t attributes{};
  sigset_t none{};
  sigemptyset(&none);
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
  std::string shell = "/bin/sh", option = "-c";
  const std::array<char*, 4> arguments{shell.data(), option.data(), command.data(), nullptr};
  pid_t child = 0;
  const int failure = ::posix_spawn(&child, shell.c_str(), &actions, &attributes, arguments.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  errno = failure;
  if (failure != 0) return io::system_error("start", shell);
  return child;
}

Result<std::string> output_of_command(const std::string& command, const Limits& limits) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return io::system_error("create", "a pipe");
  const io::OwnedDescriptor from(ends[0]), to(ends[1]);
  const auto child = start_shell(command, to);
  if (!child) return child.error();
  std::string output;
  std::array<char, 4096> piece{};
  const Instant deadline = io::boottime_now() + command_timeout;
  while (io::boottime_now() < deadline && output.size() <= command_output_max && !(limits.stop && *limits.stop)) {
    siginfo_t ended{};
    ::waitid(P_PID, static_cast<id_t>(*child), &ended, WEXITED | WNOHANG | WNOWAIT);
    if (pollfd readable{from.get(), POLLIN, 0}; ::poll(&readable, 1, ended.si_pid != 0 ? 0 : 20) > 0) {
      const ssize_t size = ::read(from.get(), piece.data(), piece.size());
      output.append(piece.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
    } else if (ended.si_pid != 0) {
      ::waitpid(*child, nullptr, 0);
      if (ended.si_code == CLD_EXITED && ended.si_status == 0) return output;
      return Error{Code::io, fmt::format("it ended with status {}", ended.si_status)};
    }
  }
  ::kill(-*child, SIGKILL);
  ::waitpid(*child, nullptr, 0);
  return Error{Code::timeout, "it was stopped, since it must end within 30 s and print at most 64 KiB"};
}

}  // namespace

// The file is small, and reading it costs far less than a request.
Answer<Credentials> KeySource::from_file() {
  auto read = read_credentials(file_);
  const std::lock_guard lock(mutex_);
  if (read) last_ = ExpiringCredentials{std::move(*read)};
  if (last_) return last_->keys;
  return Failure{Kind::wrong_keys, "credentials_file: " + read.error().what};
}

bool KeySource::has_valid_keys() const { return last_ && (!last_->expires || io::wall_now() < *last_->expires); }

bool KeySource::renewal_is_due() const {
  return renew_at_ && io::wall_now() >= *renew_at_ && io::boottime_now() >= next_run_;
}

void KeySource::renew(const Limits& limits) {
  const auto output = output_of_command(command_, limits);
  const auto printed = output ? parse_process_output(*output) : Result<ExpiringCredentials>(output.error());
  const std::lock_guard lock(mutex_);
  next_run_ = io::boottime_now() + command_pause;
  failure_ = printed ? "its keys have expired" : printed.error().what;
  if (!printed) return;
  last_ = *printed;
  renew_at_ = printed->expires;
  if (renew_at_)
    renew_at_ =
        *renew_at_ + milliseconds(-std::min(renewal_lead_ms, (renew_at_->value() - io::wall_now().value()) / 2));
}

Answer<Credentials> KeySource::keys(const Limits& limits) {
  if (command_.empty()) return from_file();
  std::unique_lock renewing(renewing_, std::try_to_lock);
  std::unique_lock lock(mutex_);
  if (!renewing && !has_valid_keys()) {  // Only a request without keys waits for another thread's renewal.
    lock.unlock();
    renewing.lock();
    lock.lock();
  }
  if (renewing && renewal_is_due()) {
    lock.unlock();
    renew(limits);
    lock.lock();
  }
  if (last_ && has_valid_keys()) return last_->keys;
  return Failure{Kind::wrong_keys, "credentials_command: " + failure_, "run it as this program's user to see why"};
}

void KeySource::refused() {
  const std::lock_guard lock(mutex_);
  renew_at_ = WallMillis{0};
}

}  // namespace edgelog::bucket
