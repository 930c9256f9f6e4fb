#pragma once
// The results that a task has lately reported as in doubt. They travel in its checkpoint, so that the queries which
// read those results report their own in turn. The format is in docs/internals/formats.md, "Queries". One thread.
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "streams/core/ranges.h"

namespace edgelog::streams {

struct Doubt {
  Range times;            // of the results
  std::string site = {};  // Empty: it concerns any site.
  std::string why = {};   // for its dead letter; empty if it has one already
  Millis noted = 0;       // It ascends strictly within a task, and so numbers the doubts.
};

class Doubts {
 public:
  static constexpr std::size_t count_max = 6, site_bytes_max = 48, writers_max = 8;

  // Takes Checkpoint::doubts and Checkpoint::heard.
  explicit Doubts(std::string_view doubts = "", std::string_view heard = "");
  std::string doubts_text() const;
  std::string heard_text() const;

  // Returns false if a doubt of the last hour says the same. When there are too many, the oldest two become one that
  // includes both, so a reader that is behind learns of too much, but never of too little.
  bool add(Doubt doubt, Millis now);
  // Returns those of another task's Checkpoint::doubts that this task has not got before.
  std::vector<Doubt> hear(std::string_view task, std::string_view doubts);

 private:
  std::vector<Doubt> own_;                 // oldest first
  std::map<std::uint32_t, Millis> heard_;  // the newest Doubt::noted, by a hash of the task's name
};

}  // namespace edgelog::streams
