#pragma once
// What a program asks of the system when it starts.
#include <csignal>
#include <cstdint>
#include <initializer_list>

#include "common/base/time.h"

namespace edgelog::io {

std::uint64_t random_seed();
// Lets this process open as many files and connections as its user may, and returns how many.
std::uint64_t raise_open_files_limit();

// Signals as values, for a main thread that otherwise only waits. Create it before any thread: it blocks the signals,
// and threads inherit that.
class Signals {
 public:
  Signals(std::initializer_list<int> numbers) {
    std::signal(SIGPIPE, SIG_IGN);
    sigemptyset(&set_);
    for (const int number : numbers) sigaddset(&set_, number);
    pthread_sigmask(SIG_BLOCK, &set_, nullptr);
  }
  // The next signal, or -1 after `time`.
  int wait(Duration time) const {
    const timespec timeout{time.value() / 1'000'000'000, static_cast<std::int32_t>(time.value() % 1'000'000'000)};
    return sigtimedwait(&set_, nullptr, &timeout);
  }
  void unblock() const { pthread_sigmask(SIG_UNBLOCK, &set_, nullptr); }

 private:
  sigset_t set_{};
};

}  // namespace edgelog::io
