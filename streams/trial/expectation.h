#pragma once
// Compares the results of `try` with a file, in any order. The file is earlier output of `try`, or `kcat -J` of a
// result topic, whose corrections and retractions are applied first.
#include <map>
#include <string>

#include "streams/trial/json_lines.h"

namespace edgelog::streams {

class Expectation {
 public:
  Status read(const std::string& path);
  Status check(const Output& result);
  bool is_met() const { return balances_.empty(); }
  // Prints the differences to stderr. True if there are none.
  bool report() const;

 private:
  struct Balance {
    std::string text;
    std::int64_t missing = 0;  // negative: unexpected
  };
  Status count(const std::string& text, int change);

  JsonLines lines_;
  std::map<std::string, Balance> balances_;  // by canonical text
};

}  // namespace edgelog::streams
