#pragma once
// Tells events from what a bridge only says again. Zigbee2MQTT keeps the last state of each device, and publishes all
// of them when it or Home Assistant starts: not retained, and like any new message. It also repeats single fields of a
// message on topics of their own. What is told apart, and what cannot be: mappings/README.md. Driver's thread.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/time.h"
#include "edge-agent/core/inputs.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

class Republished {
 public:
  explicit Republished(RepublishRule rule) : rule_(std::move(rule)) {}

  // For another mapping. What it knows of the devices stays as long as the bridge is the same.
  void use(const RepublishRule& rule) {
    if (rule.topic != rule_.topic) *this = Republished(rule);
    rule_ = rule;
  }

  // Every delivery on the rule's topic: the bridge says there that it has started.
  void watch(std::string_view payload, bool retained, Moment now);
  // Whether this message of the device has nothing new. Otherwise taken() follows once it is taken: it may be offered
  // again before that.
  bool repeats(std::string_view device, const JsonObject& payload, Moment now);
  void taken(std::string_view device);

 private:
  struct Device {
    std::vector<std::uint64_t> fields;  // hashes of name and value, in order
    std::uint64_t fresh = 0;            // the last one of a field that is never kept
    std::string seen;
    std::uint64_t start = 0;  // of the bridge, after which it was first heard
  };
  bool is_old(const std::string& seen, const Device* known) const;

  RepublishRule rule_;
  std::map<std::string, Device, std::less<>> devices_;
  Device heard_;  // by the last repeats()
  std::uint64_t starts_ = 0;
  Instant until_{};  // states that were kept may come
  WallMillis started_at_{};
};

}  // namespace edgelog::agent
