#pragma once
// Which records a window depends on. Margins, `last` and sessions widen that stretch of time, but it stays bounded, so
// restarts and corrections work alike for all kinds of windows.
#include <string>

#include "streams/core/ranges.h"
#include "streams/query/query.h"

namespace edgelog::streams {

// The starts of the windows whose results may depend on a record of `source` at `time`.
Range windows_reached(const Query& query, const Source& source, Millis time);
// The time of the oldest record of `topic` on which `window` may depend.
Millis needed_from(const Query& query, const std::string& topic, Millis window);
// The inverse: windows that start at the result or later need no record of `topic` before `time`.
// A counter can do without its earlier readings, so `silence` counts neither here nor in the next two.
Millis needs_nothing_before(const Query& query, const std::string& topic, Millis time);
// The most that a view of `topic` looks back from a window's start.
Millis margin_before(const Query& query, const std::string& topic);
// The longest time from a record of `topic` until the end of the last window that depends on it.
Millis reach_of(const Query& query, const std::string& topic);
// Whether the query reads `topic` only through views that look back.
bool only_looks_back_at(const Query& query, const std::string& topic);
// Whether any window depends on records before its start.
bool looks_back(const Query& query);

}  // namespace edgelog::streams
