#pragma once
// Learns the model of each device from the list that a bridge publishes, such as zigbee2mqtt/bridge/devices. Some
// detectors call their state only `alarm`, so their messages alone do not say what they detect. One thread.
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "edge-agent/mapping/input_notes.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

class DeviceModels {
 public:
  // Returns null for a text that is no JSON object.
  using ParseElement = std::function<const JsonObject*(std::string_view)>;

  // The list replaces the one before. One that is cut off or damaged only adds the devices that can be read.
  void learn(const ModelsRule& rule, std::string_view list, const ParseElement& parse);
  std::string_view find(std::string_view device) const;  // empty: it is not known
  bool empty() const { return by_device_.empty(); }
  bool is_cut_off() const { return cut_off_; }  // the last list

  // As entries of InputNotes: the server sends the states that waited for the agent before the list.
  std::string take_changes() { return std::exchange(changes_, {}); }
  void restore(const InputNotes& notes);

 private:
  void note_change(std::string_view device, std::string_view model);

  InputNotes::Values by_device_;
  std::string changes_;
  bool cut_off_ = false;
};

}  // namespace edgelog::agent
