#include "common/io/child.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "common/io/files.h"

namespace edgelog::io {
namespace {

std::vector<char*> argv_of(std::vector<std::string>& words) {
  ASSERT(!words.empty());
  std::vector<char*> argv;
  argv.reserve(words.size() + 1);
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  return argv;
}

}  // namespace

Result<pid_t> spawn(std::vector<std::string> words, const SpawnOptions& options) {
  posix_spawn_file_actions_t actions{};
  ::posix_spawn_file_actions_init(&actions);
  if (options.input >= 0) ::posix_spawn_file_actions_adddup2(&actions, options.input, STDIN_FILENO);
  if (options.output >= 0) ::posix_spawn_file_actions_adddup2(&actions, options.output, STDOUT_FILENO);
  if (options.errors >= 0) ::posix_spawn_file_actions_adddup2(&actions, options.errors, STDERR_FILENO);
  posix_spawnattr_t attributes{};
  sigset_t none{};
  sigemptyset(&none);
  ::posix_spawnattr_init(&attributes);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  const int flags = POSIX_SPAWN_SETSIGMASK | (options.own_group ? POSIX_SPAWN_SETPGROUP : 0);
  ::posix_spawnattr_setflags(&attributes, static_cast<short>(flags));
  const std::vector<char*> argv = argv_of(words);
  pid_t child = 0;
  const int failure = ::posix_spawnp(&child, words[0].c_str(), &actions, &attributes, argv.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  errno = failure;
  if (failure != 0) return system_error("start", words[0]);
  return child;
}

int wait_for_exit(pid_t child) {
  int status = 0;
  while (::waitpid(child, &status, 0) < 0)
    if (errno != EINTR) return 1;
  return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

bool succeeds(std::vector<std::string> words) {
  const auto child = spawn(std::move(words));
  return child && wait_for_exit(*child) == 0;
}

Error replace_process(std::vector<std::string> words) {
  const std::vector<char*> argv = argv_of(words);
  ::execvp(words[0].c_str(), argv.data());
  return system_error("run", words[0]);
}

Result<pid_t> fork_process() {
  const pid_t child = ::fork();
  if (child < 0) return system_error("start", "a child process");
  return child;
}

int in_child_process(const std::function<int()>& work) {
  const auto child = fork_process();
  if (child && *child == 0) ::_exit(work());
  return child ? wait_for_exit(*child) : 1;
}

}  // namespace edgelog::io
