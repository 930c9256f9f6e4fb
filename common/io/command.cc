#include "common/io/command.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <poll.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <csignal>

#include "common/io/child.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "common/io/loop.h"

namespace edgelog::io {
namespace {

constexpr Duration command_timeout = seconds(30);
constexpr std::size_t command_output_max = 64 << 10;

// The shell gets a process group of its own, so that a timeout also ends its children. Its errors go to our log.
Result<pid_t> start_shell(const std::string& command, const OwnedDescriptor& output) {
  const OwnedDescriptor nothing(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  if (!nothing) return system_error("open", "/dev/null");
  return spawn({"/bin/sh", "-c", command}, {.input = nothing.get(), .output = output.get(), .own_group = true});
}

}  // namespace

Result<std::string> output_of_command(const std::string& command, const std::atomic<bool>* stop) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_error("create", "a pipe");
  const OwnedDescriptor from(ends[0]), to(ends[1]);
  const auto child = TAKE(start_shell(command, to));
  std::string output;
  std::array<char, 4096> piece{};
  const Instant deadline = boottime_now() + command_timeout;
  while (boottime_now() < deadline && output.size() <= command_output_max && !(stop && *stop)) {
    siginfo_t ended{};
    ::waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOHANG | WNOWAIT);
    if (pollfd readable{from.get(), POLLIN, 0}; ::poll(&readable, 1, ended.si_pid != 0 ? 0 : 20) > 0) {
      const ssize_t size = ::read(from.get(), piece.data(), piece.size());
      output.append(piece.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
    } else if (ended.si_pid != 0) {
      ::waitpid(child, nullptr, 0);
      if (ended.si_code == CLD_EXITED && ended.si_status == 0) return output;
      return Error{Code::io, fmt::format("it ended with status {}", ended.si_status)};
    }
  }
  ::kill(-child, SIGKILL);
  ::waitpid(child, nullptr, 0);
  return Error{Code::timeout, "it was stopped, since it must end within 30 s and print at most 64 KiB"};
}

}  // namespace edgelog::io
