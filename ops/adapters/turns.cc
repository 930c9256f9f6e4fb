#include "ops/adapters/turns.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

namespace edgelog::ops {

Result<Turns::Turn> Turns::take(const std::string& login) {
  std::unique_lock lock(mutex_);
  if (admit(login) || await_admission(lock, login)) return Turn(this, End{login});
  return Error{Code::full, fmt::format("The console is busy with {}; try again.", limits_.work)};
}

std::size_t Turns::waiting() const {
  const std::lock_guard lock(mutex_);
  return queue_.size();
}

bool Turns::admit(const std::string& login) {
  if (running_ == limits_.running_max) return false;
  int& own = running_by_login_[login];
  if (own == limits_.login_running_max) return false;
  ++own;
  ++running_;
  return true;
}

bool Turns::await_admission(std::unique_lock<std::mutex>& lock, const std::string& login) {
  const auto own = std::ranges::count_if(queue_, [&](const Waiter* other) { return other->login == login; });
  if (std::ssize(queue_) >= limits_.waiting_max || own >= limits_.waiting_max / 2) return false;
  Waiter waiter{login};
  const auto place = queue_.insert(queue_.end(), &waiter);
  waiter.woken.wait_for(lock, std::chrono::nanoseconds(limits_.wait_max.value()), [&] { return waiter.admitted; });
  queue_.erase(place);
  return waiter.admitted;
}

void Turns::end(const std::string& login) {
  const std::lock_guard lock(mutex_);
  ASSERT(running_by_login_.contains(login));
  --running_;
  if (--running_by_login_[login] == 0) running_by_login_.erase(login);
  for (Waiter* waiter : queue_) {
    if (waiter->admitted || !admit(waiter->login)) continue;
    waiter->admitted = true;
    waiter->woken.notify_one();
  }
}

}  // namespace edgelog::ops
