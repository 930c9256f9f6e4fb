#pragma once
// Indexes store these values, so they must not change.
#include "common/base/hash.h"
#include "common/sites/selection.h"

namespace edgelog::sites {

// An index divides its entries among so many lists, by the remainders of their tags.
inline constexpr Tag tag_lists = 16;

inline Tag tag_hash(std::string_view name) {
  return static_cast<Tag>(fnv1a(name) * 0x9e3779b97f4a7c15 >> (64 - tag_bits));
}

}  // namespace edgelog::sites
