#pragma once
// Starts child processes and waits for them.
#include <sys/types.h>

#include <functional>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::io {

struct SpawnOptions {
  // Descriptors that become the child's standard streams. With -1 it shares ours.
  int input = -1, output = -1, errors = -1;
  bool own_group = false;  // A signal to the negated id then also reaches the child's children.
};

// Starts words[0], from PATH unless it has a slash, with no signal blocked. Any thread.
// Code::not_found: there is no such program.
Result<pid_t> spawn(std::vector<std::string> words, const SpawnOptions& options = {});
// Waits for the child's end and returns its exit code, which is 1 if a signal ended it.
int wait_for_exit(pid_t child);
// Whether the program could be started, and ended with 0.
bool succeeds(std::vector<std::string> words);
// This process becomes that program. It returns only if that fails.
Error replace_process(std::vector<std::string> words);

// Returns twice: with 0 in the child, which has only the calling thread, and with the child's id in the parent.
Result<pid_t> fork_process();
// Runs `work` in such a child, and returns its exit code.
int in_child_process(const std::function<int()>& work);

}  // namespace edgelog::io
