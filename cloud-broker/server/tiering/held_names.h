#pragma once
// Keeps the name of a deleted topic free for `edgelog topic undelete` (docs/internals/decisions/bucket.md). While its
// events are set aside, the controller does not create that topic for a program that merely wants to use it. Shard
// thread only.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cloud-broker/controller/controller.h"

namespace edgelog::broker {

class HeldNames {
 public:
  explicit HeldNames(const Controller& controller) : controller_(controller) {}

  // Why the topic is not created now; nothing if it may be.
  std::optional<std::string> refuse(const std::string& name, Instant now);
  // A sentence for each name that was refused lately, and is still held.
  std::vector<std::string> problems(Instant now);

 private:
  bool is_held(const std::string& name) const;

  const Controller& controller_;
  std::map<std::string, Instant> refused_at_;  // bounded by the asides
};

}  // namespace edgelog::broker
