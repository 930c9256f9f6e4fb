#pragma once
// Learns which binary sensors are detectors, from the `device_class` in Home Assistant's discovery messages, which
// ESPHome sends too, and in the attributes of its MQTT Statestream. Source: Home Assistant's "MQTT Discovery" and "MQTT
// Binary Sensor". One thread.
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "edge-agent/mapping/input_notes.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

class DeviceClasses {
 public:
  // The filters for discovery messages under their usual prefix.
  static std::vector<std::string> filters();
  static bool is_discovery(std::string_view topic);
  static bool is_attribute(std::string_view topic);

  // A message on either kind of topic. It replaces what that topic has said before; an empty object only removes that.
  void learn(std::string_view topic, const JsonObject& payload);
  // The detectors that report on this topic.
  std::span<const Detector> find(std::string_view state_topic) const;
  // The first of the topics that have announced a detector which raises no alarm.
  const std::set<std::string>& mute() const { return mute_; }

  // Statestream sends a state before its attributes, so the class of a sensor may come after its first alarm.
  // remember() takes each new state, and missed_alarm() gives the topic and the payload of one that has turned out to
  // be an alarm, until forget_missed_alarm() is called.
  void remember(std::string_view state_topic, std::string_view payload);
  const std::optional<std::pair<std::string, std::string>>& missed_alarm() const { return missed_; }
  void forget_missed_alarm() { missed_.reset(); }

  // As entries of InputNotes: the server sends the states that waited for the agent before any discovery message.
  std::string take_changes() { return std::exchange(changes_, {}); }
  void restore(const InputNotes& notes);

 private:
  void replace(std::string_view topic, std::string encoded);

  std::map<std::string, std::string, std::less<>> by_source_;  // encoded, by the topic that has announced them
  std::map<std::string, std::vector<Detector>, std::less<>> by_state_topic_;
  std::map<std::string, std::string, std::less<>> unclassified_;  // the last state of other binary sensors
  std::optional<std::pair<std::string, std::string>> missed_;
  std::set<std::string> mute_;
  std::string changes_;
};

}  // namespace edgelog::agent
