#include "common/http/pool.h"

namespace edgelog::http {

void Pool::add(std::function<void()> task) {
  constexpr std::size_t waiting_max = 32;
  std::unique_lock lock(mutex_);
  place_.wait(lock, [this] { return tasks_.size() < waiting_max; });
  tasks_.push_back(std::move(task));
  if (tasks_.size() > idle_ && threads_.size() < threads_max_) {
    threads_.emplace_back([this] { work(); });
    ++idle_;
  }
  task_.notify_one();
}

bool Pool::crowded() const {
  const std::lock_guard lock(mutex_);
  return tasks_.size() > idle_;
}

void Pool::finish() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  task_.notify_all();
  for (auto& thread : threads_) thread.join();
  threads_.clear();
  ending_ = false;
}

void Pool::work() {
  for (std::unique_lock lock(mutex_);; ++idle_) {
    task_.wait(lock, [this] { return ending_ || !tasks_.empty(); });
    --idle_;
    if (tasks_.empty()) return;
    auto task = std::move(tasks_.front());
    tasks_.pop_front();
    place_.notify_one();
    lock.unlock();
    task();
    lock.lock();
  }
}

}  // namespace edgelog::http
