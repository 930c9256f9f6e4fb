#pragma once
// A restored log gives its offsets out again, often to events of the same millisecond. So a place that was found in the
// log never hides a row that the log has lost, nor the other way round: those rows have a list of their own.
#include <string>

namespace edgelog::ops {

// The name of that list, which no topic can have.
inline std::string lost_places_topic(const std::string& topic) { return topic + "/lost"; }

}  // namespace edgelog::ops
