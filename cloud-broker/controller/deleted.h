#pragma once
// What the metadata knows of deleted topics that can still be undeleted. Pure.
#include <cstdint>
#include <optional>
#include <string>

#include "cloud-broker/controller/controller.h"

namespace edgelog::broker {

struct DeletedTopic {
  Uuid id;
  std::int32_t partitions;
  const TopicConfig* config;  // valid until the metadata changes
};

// The topic of this name that was deleted last, among those whose events are set aside or about to be.
std::optional<DeletedTopic> last_deleted(const Controller& controller, const std::string& name);
// Whether that holds for the topic with this id, and no other topic has taken its name.
bool may_be_undeleted(const Controller& controller, const std::string& name, const Uuid& id);

}  // namespace edgelog::broker
