#pragma once
// Has documents signed by `edgelog-enrol sign`, so that only that program opens the CA's key.
#include <string>
#include <vector>

#include "common/base/result.h"

namespace edgelog::ops::cli {

class Signer {
 public:
  // `folder`: that of edgelog-enrol; empty: its default.
  explicit Signer(std::string folder) : folder_(std::move(folder)) {}
  // Each document is one line. The results are in the same order.
  Result<std::vector<std::string>> sign(const std::vector<std::string>& documents) const;
  // Runs another command of that program on these lines, and returns those that it prints. It tells its own errors.
  Result<std::vector<std::string>> run(std::vector<std::string> words, const std::vector<std::string>& lines) const;

 private:
  const std::string folder_;
};

// USER@HOST, for the site's log. Under sudo, the user who ran that.
std::string author_name();

}  // namespace edgelog::ops::cli
