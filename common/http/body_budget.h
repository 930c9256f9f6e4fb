#pragma once
// Limits the memory that the large request bodies of one server take together. Thread-safe.
#include <chrono>
#include <condition_variable>
#include <mutex>

namespace edgelog::http {

class BodyBudget {
 public:
  explicit BodyBudget(std::size_t bytes) : free_(bytes) {}

  // One request's part, returned on destruction.
  class Share {
   public:
    explicit Share(BodyBudget& budget) : budget_(budget) {}
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;
    ~Share() {
      if (bytes_ == 0) return;
      const std::lock_guard lock(budget_.mutex_);
      budget_.free_ += bytes_;
      budget_.returned_.notify_all();
    }

    bool held() const { return bytes_ > 0; }
    // Once, and for the whole body: requests that each hold a piece could wait for one another.
    bool take(std::size_t bytes, std::chrono::seconds timeout) {
      std::unique_lock lock(budget_.mutex_);
      if (!budget_.returned_.wait_for(lock, timeout, [&] { return budget_.free_ >= bytes; })) return false;
      budget_.free_ -= bytes;
      bytes_ = bytes;
      return true;
    }

   private:
    BodyBudget& budget_;
    std::size_t bytes_ = 0;
  };

 private:
  std::mutex mutex_;
  std::condition_variable returned_;
  std::size_t free_;
};

}  // namespace edgelog::http
