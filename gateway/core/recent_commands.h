#pragma once
// Digests of the last commands that a gateway has read, by which it knows a copy under a new offset. Pure.
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>

#include "common/base/hash.h"
#include "common/fleet/outcome.h"

namespace edgelog::gateway {

class RecentCommands {
 public:
  static constexpr std::size_t count_max = 100'000;

  // False: an earlier one had this topic, timestamp, key and value.
  bool add(const fleet::CommandId& id, std::string_view key, std::string_view value) {
    const std::uint64_t digest =
        fnv1a(value, fnv1a(key, fnv1a(std::to_string(id.sent.value()) + ' ' + id.topic + ' ')));
    if (!digests_.insert(digest).second) return false;
    order_.push_back(digest);
    for (; order_.size() > count_max; order_.pop_front()) digests_.erase(order_.front());
    return true;
  }

 private:
  std::set<std::uint64_t> digests_;
  std::deque<std::uint64_t> order_;
};

}  // namespace edgelog::gateway
