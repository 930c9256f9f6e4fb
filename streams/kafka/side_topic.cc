#include "streams/kafka/side_topic.h"

#include <algorithm>

#include "common/rdkafka/denial.h"

namespace edgelog::streams {

Status SideTopic::read_on(const Scan::Take& take, const std::atomic<bool>& stop) {
  if (!reader_) {
    auto reader = TAKE(open_reader(kafka_, query_));
    reader_ = std::move(reader);
  }
  if (const auto places = reader_->partitions(place_.topic); !places) {
    const Code code = places.error().code;
    return code == Code::not_found || code == Code::denied ? Status(Ok{}) : Status(places.error());
  }
  const auto ends = TAKE(reader_->ends(place_));
  if (ends.end < position_) position_ = 0;
  if (ends.end == position_) return Ok{};
  auto scan = TAKE(Scan::between(*reader_, {{place_, std::max(position_, ends.first)}}, {{place_, ends.end}}));
  // The right to write a topic includes the right to describe it, so only a fetch shows a denial.
  while (!scan.done() && !rdkafka::is_topic_denial(reader_->problem())) {
    if (stop) return Error{Code::closed, "stopped"};
    TRY(scan.step(take, milliseconds(100)));
  }
  if (scan.done()) position_ = ends.end;
  return reader_->read_from({});
}

}  // namespace edgelog::streams
