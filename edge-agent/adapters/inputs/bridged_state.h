#pragma once
// The last retained message that a bridge sent on each topic, as a digest. A bridge sends them all again whenever it
// connects, and MQTT does not mark them as old. Kept in a file across restarts; losing it costs one repeat per topic.
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/base/bytes.h"

namespace edgelog::agent {

class BridgedState {
 public:
  explicit BridgedState(std::string path);  // empty: no file
  bool has(std::string_view topic, Bytes payload) const;
  void put(std::string_view topic, Bytes payload);
  bool save();  // only while all that was put is durable; false: nothing has changed

 private:
  std::string path_;
  std::map<std::uint64_t, std::uint64_t> digests_;  // by the topic's digest
  bool changed_ = false;
};

}  // namespace edgelog::agent
