#pragma once
// Looks up the addresses of host names without blocking the loop. Loop thread only.
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/io/loop.h"

namespace edgelog::io {

class Resolver {
 public:
  explicit Resolver(Loop& loop);
  // Calls `done` once with the numeric addresses, none if the lookup failed: at once for a numeric host, and never
  // after this object is gone.
  void resolve(const std::string& host, std::function<void(std::vector<std::string>)> done);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace edgelog::io
