#include <fmt/core.h>

#include <iostream>
#include <string>

#include "common/enrol/signed.h"
#include "enrol/commands/commands.h"

namespace edgelog::enrol {

// Each line becomes two: the signature's, and the line itself.
Status sign_command(const Arguments& arguments) {
  const auto home = TAKE(arguments.open_home());
  std::ios::sync_with_stdio(false);
  for (std::string line; std::getline(std::cin, line);) {
    if (!line.starts_with('{')) return Error{Code::invalid, "expected one JSON object in each line"};
    fmt::print("{}\n", sign_document(home->authority().key(), line));
  }
  return Ok{};
}

}  // namespace edgelog::enrol
