#pragma once
// How long to wait before the next try: 1 s, 2 s, 4 s ... 60 s, and from the beginning after a success. No randomness:
// connectors that wait for one database are few, and an operator can tell when the next try comes.
#include "common/base/backoff.h"

namespace edgelog::worker {

class Backoff {
 public:
  Duration next() { return backoff_pause(seconds(1), failures_++, seconds(60)); }
  void succeeded() { failures_ = 0; }

 private:
  std::int64_t failures_ = 0;
};

}  // namespace edgelog::worker
