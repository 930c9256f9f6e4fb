#pragma once
// Runs tasks on all cores, and hands their results to the calling thread in the order in which they were added. So an
// answer does not depend on the number of cores.
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <future>
#include <thread>

#include "common/base/result.h"

namespace edgelog::streams {

template <class T>
class InOrder {
 public:
  explicit InOrder(std::function<Status(T&)> take) : take_(std::move(take)) {}

  // It first takes results until a core is free. The destructor waits for the tasks that still run.
  Status add(std::function<Result<T>()> task) {
    while (running_.size() > cores_) TRY(take_first());
    // A long question yields to the broker and the alarms on its machine. On Linux, nice() concerns only its thread.
    const bool yields = ++added_ > prompt_tasks;
    const auto run = [yields, owner = std::this_thread::get_id(),
                      work = std::make_shared<decltype(task)>(std::move(task))] {
      if (yields && std::this_thread::get_id() != owner) std::ignore = ::nice(5);
      return (*work)();
    };
    // If no thread can be started, the calling one does the work.
    running_.push_back(std::async(std::launch::async | std::launch::deferred, run));
    return Ok{};
  }
  // Takes results until one more task makes at most `tasks_max`, or runs alone.
  Status leave_room(std::size_t tasks_max) {
    while (!running_.empty() && running_.size() >= tasks_max) TRY(take_first());
    return Ok{};
  }
  Status finish() {
    while (!running_.empty()) TRY(take_first());
    return Ok{};
  }

 private:
  static constexpr std::size_t prompt_tasks = 32;

  Status take_first() {
    Result<T> result = running_.front().get();
    running_.pop_front();
    return result ? take_(*result) : result.error();
  }

  const std::function<Status(T&)> take_;
  const std::size_t cores_ = std::clamp(std::thread::hardware_concurrency(), 1U, 64U);
  std::size_t added_ = 0;
  std::deque<std::future<Result<T>>> running_;
};

}  // namespace edgelog::streams
