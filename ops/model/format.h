#pragma once
// Figures and foreign text as people read them. A negative figure is unknown: "-".
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/ids.h"

namespace edgelog::ops {

std::string count_text(std::int64_t count);                     // 1,277,800
std::string plural(std::int64_t count, std::string_view noun);  // 1 event, 2 events
std::string size_text(std::int64_t bytes);                      // 1.5 GiB
std::string duration_text(std::int64_t ms);                     // 2 h 5 min
std::string rate_text(double per_second);                       // 0.5/s
std::string label(std::string_view identifier);                 // log_full: Log full
std::string joined(const std::vector<std::string>& names);      // a, b
std::string nodes_text(const std::vector<NodeId>& nodes);       // 1,2,3

// One line that cannot steer a terminal: control characters, marks that reorder text, and bytes that are no UTF-8
// become
// \n, \x1b, \u202e.
std::string printable(std::string_view text);
// The same JSON value, with the characters that printable() escapes written as \uXXXX.
std::string printable_json(std::string_view json);

}  // namespace edgelog::ops
