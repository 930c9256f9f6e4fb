#pragma once
// Turns the death of a hub into events: one for the hub, and one for each detector that nobody can hear any more. What
// it knows is in the input's notes, and each call returns the entries that change them. Pure.
//
//   online --says offline--> away --stays away--> reported --says online--> online, which is reported too
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "edge-agent/agent/entity_model.h"
#include "edge-agent/agent/mapping.h"

namespace edgelog::agent {

class HubWatch {
 public:
  // A hub that is back within this time makes no event.
  static constexpr Duration restart_time = seconds(15);
  using Holds = std::function<bool(std::string_view)>;

  explicit HubWatch(const InputNotes& notes) : notes_(notes) {}

  // A hub may have several status topics, and is away while one of them says so.
  std::string said(Instant now, std::string_view topic, const EntityStep::HubStatus& status);
  std::string found_detector(std::string_view device, std::string_view hub) const;
  // A device that is offline by itself does not come back with its hub.
  std::string stored(std::string_view device, const MappedEvent& event) const;
  // Forgets the status topics that the input no longer reads.
  std::string keep_only(const Holds& is_read) const;
  // The events that are due, without their stream. `exists`: the hub still has this device.
  EntityStep due(Instant now, const Holds& exists);

  std::optional<Instant> away_since() const;                     // of the hub that has been away for longest
  const std::string& last_heard() const { return last_heard_; }  // the name of a hub; empty: none has spoken

 private:
  void report(const std::string& hub, bool online, const Holds& exists, EntityStep& step) const;

  const InputNotes& notes_;
  std::map<std::string, Instant, std::less<>> away_since_;  // by status topic
  std::string last_heard_;
};

}  // namespace edgelog::agent
