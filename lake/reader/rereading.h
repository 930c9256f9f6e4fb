#pragma once
// A lake deletes the files that an erasure has rewritten at once, so a command that reads the table meanwhile has to
// open it again.
#include "common/base/result.h"

namespace edgelog::ops {

// Calls `read`, which opens the table and returns a Result, until it fails for no such file.
template <class Read>
auto reading_again_if_replaced(const Read& read) {
  constexpr int attempts_max = 5;
  for (int attempt = 1;; ++attempt) {
    auto result = read();
    // The catalog's client gives all refusals one code.
    if (result || attempt == attempts_max || !result.error().what.contains("a file was replaced while it was read"))
      return result;
  }
}

}  // namespace edgelog::ops
