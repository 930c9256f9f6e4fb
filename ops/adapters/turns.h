#pragma once
// Limits how many requests do one kind of work at once. The others wait in the order of their arrival, but a login that
// already has its share lets other logins pass. Any thread.
#include <condition_variable>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "common/base/result.h"
#include "common/base/time.h"

namespace edgelog::ops {

class Turns {
 public:
  struct Limits {
    const char* work;  // completes "The console is busy with ..."
    int running_max, login_running_max;
    int waiting_max = 0;  // One login gets half of these places.
    Duration wait_max{};
  };
  struct End {
    std::string login;
    void operator()(Turns* turns) const { turns->end(login); }
  };
  // The turn ends with this object.
  using Turn = std::unique_ptr<Turns, End>;

  explicit Turns(Limits limits) : limits_(limits) {}

  // Code::full: the queue had no room, or no turn came in time.
  Result<Turn> take(const std::string& login);
  std::size_t waiting() const;

 private:
  struct Waiter {
    const std::string& login;
    bool admitted = false;
    std::condition_variable woken = {};
  };

  void end(const std::string& login);
  // These need the lock.
  bool admit(const std::string& login);
  bool await_admission(std::unique_lock<std::mutex>& lock, const std::string& login);

  const Limits limits_;
  mutable std::mutex mutex_;
  std::map<std::string, int> running_by_login_;
  int running_ = 0;
  std::list<Waiter*> queue_;  // None of them could be admitted now, so a newcomer that can be overtakes nobody.
};

}  // namespace edgelog::ops
