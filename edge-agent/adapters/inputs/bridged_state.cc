#include "edge-agent/adapters/inputs/bridged_state.h"

#include <cstdio>
#include <fstream>
#include <utility>

#include "common/mqtt/packets.h"

namespace edgelog::agent {
namespace {
constexpr std::size_t bridged_topics_max = 50'000;
}

BridgedState::BridgedState(std::string path) : path_(std::move(path)) {
  std::ifstream file(path_);
  for (std::uint64_t topic = 0, digest = 0; digests_.size() < bridged_topics_max && file >> topic >> digest;)
    digests_[topic] = digest;
}

bool BridgedState::has(std::string_view topic, Bytes payload) const {
  const auto known = digests_.find(mqtt::digest_of(topic, {}));
  return known != digests_.end() && known->second == mqtt::digest_of(topic, payload);
}

void BridgedState::put(std::string_view topic, Bytes payload) {
  if (has(topic, payload)) return;
  // After a crash, an outdated file would hide a change back to the old value.
  if (!std::exchange(changed_, true)) std::remove(path_.c_str());
  digests_[mqtt::digest_of(topic, {})] = mqtt::digest_of(topic, payload);
  if (digests_.size() > bridged_topics_max) digests_.erase(digests_.begin());
}

bool BridgedState::save() {
  if (!std::exchange(changed_, false)) return false;
  std::ofstream file(path_);
  for (const auto& [topic, digest] : digests_) file << topic << ' ' << digest << '\n';
  return true;
}

}  // namespace edgelog::agent
