#include "ops/model/happened.h"

#include "common/text/uncertain_time.h"

namespace edgelog::ops {
namespace {

struct ClockHeaders {
  text::TimeHeaders given;
  bool marked = false;

  void note(std::string_view name, std::string_view value) {
    given.note(name, value);
    marked = marked || name == text::uncertain_header;
  }
  Happened happened(std::int64_t timestamp) const {
    const text::EventTimes times = text::event_times(timestamp, given);
    return {times.event_time.value_or(timestamp), times.arrival_time.value_or(timestamp),
            text::is_time_uncertain(marked, given)};
  }
};

}  // namespace

Happened when_happened(const EventView& event) {
  ClockHeaders clocks;
  record::HeaderReader headers(event.record);
  for (record::HeaderView header; headers.next(header);)
    clocks.note(header.key, as_text(header.value.value_or(Bytes{})));
  return clocks.happened(event.time_ms);
}

Happened when_happened(const Event& event) {
  ClockHeaders clocks;
  for (const auto& [name, value] : event.headers) clocks.note(name, value ? std::string_view(*value) : "");
  return clocks.happened(event.time_ms);
}

}  // namespace edgelog::ops
