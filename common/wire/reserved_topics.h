#pragma once
// Topic ids that no client's topic can get, since those are random UUIDs of version 4.
#include "common/base/ids.h"

namespace edgelog::wire {

// Of `__transaction_state`.
inline constexpr Uuid transaction_topic_id = [] {
  Uuid id{};
  id[13] = std::byte{'t'};
  id[14] = std::byte{'x'};
  id[15] = std::byte{'n'};
  return id;
}();

}  // namespace edgelog::wire
