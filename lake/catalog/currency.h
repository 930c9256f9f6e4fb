#pragma once
// How current a table is. Each round of the survey notes where the topic ends; once the table has reached those ends,
// it holds everything that the log had in that round. Pure.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>

#include "common/base/time.h"

namespace edgelog::catalog {

using Offsets = std::map<std::int32_t, std::int64_t>;  // by partition

struct Round {
  std::int64_t number = 0;  // It orders rounds, whatever the clock does.
  WallMillis at{};
};

class Currency {
 public:
  // `stored` was read before `ends`, so it can be ahead only if the log went back or the topic was created again.
  void note(Round round, const Offsets& stored, const Offsets& ends) {
    const auto offset_in = [](const Offsets& offsets, std::int32_t partition) {
      const auto found = offsets.find(partition);
      return found == offsets.end() ? 0 : found->second;
    };
    const auto covers = [&](const Offsets& one, const Offsets& other) {
      return std::ranges::all_of(other, [&](const auto& end) { return offset_in(one, end.first) >= end.second; });
    };
    if (!covers(ends, stored)) return waiting_.clear();
    if (waiting_.size() == rounds_max) waiting_.pop_back();
    waiting_.emplace_back(round, ends);
    for (; !waiting_.empty() && covers(stored, waiting_.front().second); waiting_.pop_front())
      reached_ = waiting_.front().first;
  }
  // Its number is 0 until the table has caught up once.
  Round reached() const { return reached_; }

  static constexpr std::size_t rounds_max = 12;

 private:
  std::deque<std::pair<Round, Offsets>> waiting_;
  Round reached_;
};

}  // namespace edgelog::catalog
