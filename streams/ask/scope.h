#pragma once
// The events of a topic that a question reads. Only these decide its columns and their types.
#include <string_view>

#include "streams/ask/named_period.h"
#include "streams/ask/named_sites.h"

namespace edgelog::streams {

struct Scope {
  NamedSites sites = {};
  Names devices = {};       // Empty: all.
  Range times = all_times;  // The period.
  Range read = all_times;   // It begins before the period if consumption() needs earlier readings.
  // The columns, such as `device`, on which `devices` and `times` rest. An event's field of that name takes the
  // column's place, and makes them void.
  Names columns = {};

  bool has_device(std::string_view key) const {
    return devices.empty() || devices.contains(key.substr(key.find('/') + 1));
  }
  bool is_inside(Millis time) const { return time >= times.from && time < times.to; }
  bool looks_back() const { return read.from < times.from; }
  bool reads(Millis time) const { return time >= read.from && time < read.to; }
};

// The period that --from and --to give.
inline Range asked_times(const Question& question) {
  return {question.from.value_or(no_time), question.to.value_or(end_of_time)};
}

}  // namespace edgelog::streams
