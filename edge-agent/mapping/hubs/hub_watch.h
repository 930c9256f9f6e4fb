#pragma once
// Turns the death of a hub into events: one for the hub, and one for each detector that nobody can hear any more. What
// it knows is in the input's notes, and each call returns the entries that change them. Pure.
//
//   online --says offline--> away --stays away--> dead --its status is cleared--> removed
//
// The last two are reported, and so is a return from them. Only a return makes its detectors heard again.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "edge-agent/mapping/hubs/entity_model.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

class HubWatch {
 public:
  // A hub that is back within this time makes no event.
  static constexpr Duration restart_time = seconds(15);
  using Holds = std::function<bool(std::string_view)>;

  // How the stream of its events stands, in indexes of events.
  struct Backlog {
    std::int64_t oldest = 0, next = 0, evicted_before = 0;
  };

  explicit HubWatch(const InputNotes& notes) : notes_(notes) {}

  // A hub may have several status topics, and is away while one of them says so.
  std::string said(Instant now, std::string_view topic, const EntityStep::HubStatus& status);
  // A new event of one of its devices shows that a hub was not removed after all.
  std::string relayed(std::string_view hub) const;
  std::string found_detector(std::string_view device, std::string_view hub) const;
  // A device that is offline by itself does not come back with its hub.
  std::string stored(std::string_view device, const MappedEvent& event) const;
  // A status topic that the input no longer reads counts as cleared.
  std::string keep_only(const Holds& is_read) const;
  // The events that are due, without their stream. `exists`: the hub still has this device.
  EntityStep due(Instant now, const Holds& exists, std::int64_t next_index) const;
  // Call it before due(). No later message repeats a report, so one that a full stream has evicted is due again.
  std::string review(Instant now, const Backlog& backlog);
  // Whether a hub has ever given its status on this topic, and was not removed since.
  bool has_spoken(std::string_view topic) const;

  std::optional<Instant> away_since() const;                     // of the hub that has been away for longest
  const std::string& last_heard() const { return last_heard_; }  // the name of a hub; empty: none has spoken

 private:
  std::string cleared(std::string_view topic) const;
  void report(const std::string& hub, std::string_view state, const Holds& exists, EntityStep& step) const;

  const InputNotes& notes_;
  std::map<std::string, Instant, std::less<>> away_since_;  // by status topic
  std::string last_heard_;
  std::map<std::string, Instant> repeat_at_;  // by hub
};

}  // namespace edgelog::agent
