#pragma once
// A device's name is its key, so one that is renamed during an alarm sends its all-clear under another key.
// These functions repeat that all-clear under the names that raised the alarm. They return entries of InputNotes. Pure.
#include <string>
#include <string_view>

#include "edge-agent/mapping/hubs/entity_model.h"
#include "edge-agent/mapping/input_notes.h"

namespace edgelog::agent {

std::string note_alarm_states(const InputNotes& notes, const EntityEvent& event);
std::string note_rename(const InputNotes& notes, const EntityStep::Rename& rename);
// Any message of the hub whose status is on `hub_topic`.
std::string note_rename(const InputNotes& notes, std::string_view hub_topic, std::string_view topic,
                        std::string_view payload);
EntityStep all_clears_due(const InputNotes& notes);

}  // namespace edgelog::agent
