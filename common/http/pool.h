#pragma once
// The server's threads. The queue is bounded: add() waits, so that the listener stops accepting and the kernel's
// backlog holds, and in the end refuses, the rest.
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace edgelog::http {

class Pool {
 public:
  // Threads start when they are first needed.
  explicit Pool(std::size_t threads_max) : threads_max_(threads_max) {}
  void add(std::function<void()> task);
  // Whether a task waits for a thread.
  bool crowded() const;
  // Runs what is queued, then ends the threads.
  void finish();

 private:
  void work();

  const std::size_t threads_max_;
  mutable std::mutex mutex_;
  std::condition_variable task_, place_;
  std::deque<std::function<void()>> tasks_;
  std::vector<std::thread> threads_;
  std::size_t idle_ = 0;
  bool ending_ = false;
};

}  // namespace edgelog::http
