#pragma once
// Runs a part of the work in a child process, and collects what it prints. Its errors go to our standard error.
#include <functional>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops::applying {

struct Ended {
  int code = 0;
  std::string output;
};

Result<Ended> run_in_child(const std::function<int()>& work, const std::string& input);
// `words[0]` is a program of this installation. Code::not_found: it is not installed.
Result<Ended> run_program(const std::vector<std::string>& words, const std::string& input);
// The output of a worker's program that checks files of this folder. Code::invalid if it has found a mistake.
Result<std::string> ask_worker(const std::string& folder, const std::vector<std::string>& words,
                               const std::string& input);

}  // namespace edgelog::ops::applying
