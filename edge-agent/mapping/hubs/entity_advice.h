#pragma once
// What an installer has to decide about an input's entities. Pure.
#include <string>
#include <string_view>
#include <vector>

#include "edge-agent/mapping/hubs/entities.h"

namespace edgelog::agent {

struct EntityAdvice {
  std::string_view sentence;  // static text, which the keys complete
  std::vector<std::string> keys = {};

  // Keys beyond `named_max` are counted.
  std::string text(std::size_t named_max) const;
};

// Only advice that has keys. It reads every entity, so do not call it for each message.
std::vector<EntityAdvice> advise_on(const Entities& entities);

}  // namespace edgelog::agent
