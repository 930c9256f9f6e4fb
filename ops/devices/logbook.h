#pragma once
// The logbook of a building's doors for one period. It takes events in any order, and tells them in the order in which
// they happened. logbook_answers.h asks it questions. One thread at a time.
#include <map>
#include <vector>

#include "ops/devices/door_event.h"
#include "ops/model/happened.h"

namespace edgelog::ops {

class Logbook {
 public:
  struct Door {
    std::string key;
    std::string given_name = {}, room = {};
    std::string own_name = {};  // from its newest event that has one
    std::int64_t own_name_ms = INT64_MIN;
  };
  // The texts of a line. Most lines share theirs with many others.
  struct Wording {
    std::string sentence, event, result, person, person_name, card, method, direction;
  };
  struct Line {
    Happened time;
    std::int64_t offset = 0;  // It orders the events of one moment.
    const Door* door = nullptr;
    const Wording* wording = nullptr;
    DoorEvent::Kind kind = DoorEvent::Kind::none;
    std::optional<bool> open = {};
  };
  // A time during which a door was open. It may begin before the period and end after it.
  struct Opening {
    enum class End : std::uint8_t {
      closed,
      pending,    // No closing has been reported yet. `to_ms` is the present.
      unreported  // The door opened again, so its closing is missing. It was last known to be open at `to_ms`.
    };
    const Door* door = nullptr;
    Happened began;
    std::int64_t to_ms = 0;
    End end = End::pending;
    bool held = false;  // Its controller has said that this was too long.
  };
  // Both lists have the oldest first. They point into the logbook.
  struct Timeline {
    std::vector<Line> lines;
    std::vector<Opening> openings;
    std::optional<std::int64_t> first_state_ms;  // Before it, no door has said whether it is open.
  };

  // The period is [from_ms, to_ms).
  Logbook(std::int64_t from_ms, std::int64_t to_ms) : from_ms_(from_ms), to_ms_(to_ms) {}
  Logbook(const Logbook&) = delete;
  Logbook& operator=(const Logbook&) = delete;

  // Adds the door if it is new.
  Door& door(std::string_view key);
  bool has_door(std::string_view key) const { return doors_.contains(key); }
  // Outside the period, only whether the door is open counts.
  void add(Door& at, const DoorEvent& event, const Happened& time, std::int64_t offset);
  // Notes that the door has a contact, even if no event of the period shows that.
  void expect_state(const Door& at) { states_[at.key]; }
  // Returns whether earlier events than those added can no longer change the state in which the period begins.
  bool knows_start() const { return known_starts_ == states_.size(); }

  Timeline timeline(std::int64_t now_ms);
  std::size_t held_bytes() const { return lines_.capacity() * sizeof(Line) + text_bytes_; }

 private:
  struct State {
    bool knows_start = false;
    std::int64_t closed_after_ms = INT64_MAX;  // the earliest known closing after the period
  };
  const Wording* wording_of(const DoorEvent& event);
  bool note_state(const Line& line);

  const std::int64_t from_ms_, to_ms_;
  std::map<std::string, Door, std::less<>> doors_;
  std::map<std::string_view, State> states_;  // of the doors with a contact
  std::size_t known_starts_ = 0;
  std::map<std::string, Wording> wordings_;
  std::string wording_key_;
  std::vector<Line> lines_;
  std::size_t text_bytes_ = 0;
};

}  // namespace edgelog::ops
