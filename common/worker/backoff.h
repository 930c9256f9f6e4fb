#pragma once
// How long to wait before the next try: 1 s, 2 s, 4 s ... 60 s, and from the beginning after a success. No randomness:
// connectors that wait for one database are few, and an operator can tell when the next try comes.
#include <algorithm>

#include "common/base/time.h"

namespace edgelog::worker {

class Backoff {
 public:
  Duration next() {
    const Duration now = wait_;
    wait_ = std::min(Duration{wait_.value() * 2}, seconds(60));
    return now;
  }
  void succeeded() { wait_ = seconds(1); }

 private:
  Duration wait_ = seconds(1);
};

}  // namespace edgelog::worker
