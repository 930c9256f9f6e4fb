#pragma once
// Payloads that hold several messages: {"Time": ..., "AM2301": {...}, "DS18B20": {...}}. Pure.
#include <vector>

#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

// What a rule with `inside` or `split` makes events of: each object, with its name and the common fields; then the
// fields that are in no object. At least one; they view into `payload`.
std::vector<JsonObject> parts_of(const TopicRule& rule, const JsonObject& payload);

}  // namespace edgelog::agent
