#pragma once
// Finds the bookmarks of one topic for commands (common/fleet/bookmark.h) while a gateway reads. Pure.
//
// A handover or outcome is written after its command. So those that had been read at some instant concern only commands
// before the end that the topic had later. These three places are a bookmark once no command before that end is open.
#include <deque>
#include <optional>

#include "common/base/time.h"
#include "common/fleet/bookmark.h"

namespace edgelog::gateway {

class Bookmarker {
 public:
  // The interval adds to what a gateway reads again when it starts.
  explicit Bookmarker(Duration interval = seconds(600)) : interval_(interval) {}

  struct Reading {
    fleet::Bookmark places;            // of the next records to read
    Instant commands_until;            // All commands that were committed before this have been read.
    std::optional<Offset> first_open;  // the oldest of them without an outcome
  };
  // Returns a bookmark that has become true since the last call, if any.
  std::optional<fleet::Bookmark> step(Instant now, const Reading& reading);

 private:
  struct Begun {
    Instant at;
    fleet::Bookmark places;
  };
  Duration interval_;
  Instant begin_at_{};
  std::optional<Begun> begun_;
  std::deque<fleet::Bookmark> candidates_;  // the oldest first
};

}  // namespace edgelog::gateway
