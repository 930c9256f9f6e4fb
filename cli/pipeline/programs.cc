#include "cli/pipeline/programs.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdio>

#include "common/io/child.h"
#include "common/io/descriptor.h"
#include "common/io/files.h"
#include "ops/adapters/machine.h"
#include "ops/adapters/terminal.h"

namespace edgelog::ops::applying {

// Files in memory stand in for pipes, so neither process waits for the other.
Result<Ended> run_in_child(const std::function<int()>& work, const std::string& input) {
  const io::OwnedDescriptor in(::memfd_create("input", MFD_CLOEXEC)), out(::memfd_create("output", MFD_CLOEXEC));
  if (!in || !out) return io::system_error("create", "a file in memory");
  TRY(io::write_all(in.get(), input, "a file in memory"));
  TRY(flush_output());  // Otherwise the child would print it again.
  const int code = io::in_child_process([&] {
    if (::lseek(in.get(), 0, SEEK_SET) != 0 || ::dup2(in.get(), STDIN_FILENO) < 0 ||
        ::dup2(out.get(), STDOUT_FILENO) < 0)
      return 1;
    const int ended = work();
    return std::fflush(stdout) == 0 ? ended : 1;
  });
  auto output = TAKE(io::read_file(fmt::format("/proc/self/fd/{}", out.get())));
  return Ended{code, std::move(output)};
}

Result<Ended> run_program(const std::vector<std::string>& words, const std::string& input) {
  constexpr int exit_not_found = 127;
  const auto become_program = [&] {
    tell(hand_over(words[0], {words.begin() + 1, words.end()}).what);
    return exit_not_found;
  };
  auto ended = run_in_child(become_program, input);
  if (ended && ended->code == exit_not_found)
    return Error{Code::not_found, "this folder needs the package " + words[0]};
  return ended;
}

Result<std::string> ask_worker(const std::string& folder, const std::vector<std::string>& words,
                               const std::string& input) {
  auto ended = TAKE(run_program(words, input));
  if (ended.code != 0) return Error{Code::invalid, folder + ": correct the mistake above; nothing was changed"};
  return std::move(ended.output);
}

}  // namespace edgelog::ops::applying
