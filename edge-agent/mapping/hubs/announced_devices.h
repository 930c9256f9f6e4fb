#pragma once
// Gives each announced device its part of a key. Entities with a common identifier are one device, and its key is its
// name. A later namesake gets a suffix. All that it knows is in the input's notes. Pure.
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "edge-agent/mapping/hubs/entity_model.h"

namespace edgelog::agent {

class AnnouncedDevices {
 public:
  using Identifiers = std::vector<std::string>;
  static Identifiers identifiers_of(const Attributes& entity);

  struct Announced {
    Identifiers identifiers;
    std::string name, node;  // Each may be empty.
    bool is_news = true;     // An announcement that the input knows already renames nothing.
    // Whether entities without a device have this key, other than those below this node id.
    std::function<bool(std::string_view key, std::string_view node)> is_key_of_others = {};
  };
  // These two add the entries that apply() takes.
  void announce(const Announced& device, EntityStep& step) const;
  static void forget(const std::string& identifier, EntityStep& step);
  void apply(std::string_view key, std::string_view value);

  struct Device {
    std::string key, name;
    std::string node;  // the node id of the announcement that named it
  };
  const Device* find(const Identifiers& identifiers) const;  // null: none of them is known
  bool has_key(std::string_view key) const { return identifiers_.contains(key); }
  const Device* with_key(std::string_view key) const;  // null: the key is free

 private:
  std::string key_for(const Announced& device, const Device* known) const;

  std::map<std::string, Device, std::less<>> devices_;                // by identifier
  std::multimap<std::string, std::string, std::less<>> identifiers_;  // by key
};

}  // namespace edgelog::agent
