#pragma once
// Lets requests wait for new events without reading. One thread reads the end of each awaited topic, and notes the last
// offset of each site. It only wakes: a request then searches with its own rights, and may find nothing. Any thread.
#include <condition_variable>
#include <list>
#include <mutex>
#include <thread>

#include "ops/kafka/cluster.h"

namespace edgelog::ops {

struct Awaited {
  std::string topic;
  std::vector<std::int64_t> offsets;  // by partition, the first that the request has not searched
  std::vector<std::string> paths;     // Its events have keys within one of these. Empty: any key.
};

class Arrivals {
 public:
  explicit Arrivals(ClusterOptions options);
  ~Arrivals();

  // Returns true once such an event may have arrived, and false at the deadline or after stop().
  bool await(const Awaited& awaited, Instant deadline);
  void stop();

 private:
  class Tails;
  struct Waiter {
    const Awaited& awaited;
    bool has_news = false;
    std::condition_variable woken = {};
  };

  void run(const ClusterOptions& options);
  void wake_waiters(const Tails& tails);

  std::mutex mutex_;
  std::condition_variable changed_;
  std::list<Waiter*> waiters_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace edgelog::ops
