#pragma once
// One line on a terminal, which is replaced at most five times a second, and removed at the end.
#include <fmt/core.h>
#include <unistd.h>

#include <cstdio>

#include "common/io/loop.h"

namespace edgelog::streams {

class ProgressLine {
 public:
  ProgressLine() = default;
  ProgressLine(const ProgressLine&) = delete;
  ~ProgressLine() {
    if (shown_) fmt::print(stderr, "\r\x1b[K");
  }

  void show(std::string_view verb, std::int64_t done, std::int64_t total, std::string_view things = "events") {
    if (io::boottime_now() >= next_) say(fmt::format("{} {} of {} {}", verb, done, total, things));
  }
  void say(std::string_view line) {
    next_ = io::boottime_now() + milliseconds(200);
    shown_ = ::isatty(STDERR_FILENO) != 0;
    if (shown_) fmt::print(stderr, "\r\x1b[K{}", line);
  }

 private:
  bool shown_ = false;
  Instant next_{};
};

}  // namespace edgelog::streams
