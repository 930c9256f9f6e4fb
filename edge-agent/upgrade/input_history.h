#pragma once
// What each input has lately made of its messages, and whether a new version does worse. Pure.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "edge-agent/upgrade/protocol.h"

namespace edgelog::upgrade {

// How regularly a counter rises.
class Rhythm {
 public:
  void observe(Instant now, std::int64_t count);
  // Whether it has risen so steadily that a trial of this length without a rise shows a fault.
  bool is_steady(Instant now, Duration trial) const;

 private:
  // The pauses that no later one has matched, as their ends by their lengths in seconds.
  std::map<std::int64_t, Instant> pauses_;
  std::optional<Instant> rose_at_;
  std::int64_t count_ = 0;
};

class InputHistory {
 public:
  // About once a second, with the counts since each input was opened.
  void observe(Instant now, const std::vector<InputFigures>& inputs);
  // For an offer. They cover one to two hours, or longer for a quiet input.
  std::vector<InputFigures> lately(Instant now, Duration trial) const;

 private:
  struct Input {
    Rhythm rhythm;
    InputFigures older, newer, present;
    Instant newer_at{};
  };
  std::map<std::string, Input> inputs_;
};

// Whether the input refuses more than it did, by more than a few stray messages. `before` is zero if it is not known.
bool refuses_more(const InputFigures& now, const InputFigures& before);

}  // namespace edgelog::upgrade
