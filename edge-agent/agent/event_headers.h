#pragma once
// The record headers that carry a device's time and number. Pure.
#include <span>
#include <string>
#include <vector>

#include "common/text/time_bounds.h"
#include "common/text/uncertain_time.h"
#include "edge-agent/agent/run.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

// Names of the headers that events carry: docs/internals/formats.md, "Events".
inline constexpr std::string_view header_time = "edgelog.time";
inline constexpr std::string_view header_clock = "edgelog.clock";
inline constexpr std::string_view header_boot = "edgelog.boot";
inline constexpr std::string_view header_number = "edgelog.number";

class EventHeaders {
 public:
  // Valid until the next call, while `message` is unchanged. `doubt`: why it is unknown when it was published.
  std::span<const EventHeader> of(const Mapped& message, std::string_view doubt = {},
                                  WallMillis earliest = WallMillis{-1}) {
    headers_.clear();
    if (message.time.at) headers_.push_back({header_time, time_ = std::to_string(message.time.at->value())});
    if (message.time.trust != ClockTrust::none) headers_.push_back({header_clock, name_of(message.time.trust)});
    if (!doubt.empty() && message.time.trust != ClockTrust::ok) {
      headers_.push_back({text::uncertain_header, doubt});
      if (earliest.value() > 0)
        headers_.push_back({text::earliest_header, earliest_ = std::to_string(earliest.value())});
    }
    if (!message.numbered) return headers_;
    if (!message.source.incarnation.empty()) headers_.push_back({header_boot, message.source.incarnation});
    headers_.push_back({header_number, number_ = std::to_string(message.source.number)});
    return headers_;
  }

 private:
  std::vector<EventHeader> headers_;
  std::string time_, number_, earliest_;
};

}  // namespace edgelog::agent
