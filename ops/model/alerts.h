#pragma once
// What needs attention. There is one alert of each kind, however many agents or topics it concerns.
#include "ops/model/snapshot.h"

namespace edgelog::ops {

inline constexpr std::int64_t lagging_after_ms = 5 * 60'000;

// One subject that breaks one rule for one cause. Kind, subject and cause stay the same while it lasts, and the note
// may change.
struct Finding {
  std::string kind, subject, note = {};
  std::int64_t since_ms = unknown;
  std::string cause = {};             // tells apart several findings of one kind and subject
  std::string site = {}, topic = {};  // that it concerns; empty: none

  std::string text() const;  // "subject (note)"
};

// A gateway leaves its group when it stops or loses its MQTT server, and the log expels one that has crashed. That
// shows long before heartbeats are missed. Unknown: their group has never been seen, or cannot be read.
enum class Gateways : std::uint8_t { unknown, present, gone };
Gateways gateways_of(const Snapshot& snapshot);

// Quotes a name that a site has chosen, for a command that an operator pastes into a shell.
std::string shell_word(const std::string& word);
// What a misplaced agent claims, and the command that confirms it.
std::string claim_text(const Agent& agent);

std::vector<Finding> findings_of(const Snapshot& snapshot);
bool is_critical(std::string_view kind);
// "3 agents offline"
std::string title_of(std::string_view kind, std::int64_t subjects);

// The most urgent class first. Each names at most `examples_max` of its subjects.
std::vector<Alert> alerts_of(const std::vector<Finding>& findings, std::int64_t examples_max);
std::vector<Alert> alerts_of(const Snapshot& snapshot);
// Of its alarms and alerts; `record` also if it has none.
AlertClass highest_class(const Snapshot& snapshot);

}  // namespace edgelog::ops
