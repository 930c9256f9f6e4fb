#include "edge-agent/upgrade/download_pace.h"

#include <algorithm>
#include <utility>

namespace edgelog::upgrade {
namespace {

constexpr Duration part_time = milliseconds(500), crawl_period = seconds(10);
constexpr std::int64_t first_timeout_s = 5, doublings_max = 7;

}  // namespace

Instant DownloadPace::due(bool events_wait) const {
  return events_wait && asked_at_ != never ? std::max(due_, asked_at_ + crawl_period) : due_;
}

std::int32_t DownloadPace::ask(Instant now, bool events_wait) {
  if (events_wait || unanswered_ > 0) part_bytes_ = part_bytes_min;
  asked_at_ = now;
  due_ = now + seconds(first_timeout_s << std::min(unanswered_++, doublings_max));
  return part_bytes_;
}

void DownloadPace::rest_until(Instant end) {
  unanswered_ = 0;
  due_ = end;
}

void DownloadPace::answered(Instant now) {
  due_ = now;
  // After a repeat it is not known which request was answered.
  if (std::exchange(unanswered_, 0) != 1) return;
  round_trip_ = std::min(round_trip_, now - asked_at_);
  const Duration transfer = now - (asked_at_ + round_trip_);
  due_ = now + transfer;
  if (transfer > part_time)
    part_bytes_ = std::max(part_bytes_ / 2, part_bytes_min);
  else if (2 * transfer.value() <= part_time.value())
    part_bytes_ = std::min(part_bytes_ * 2, part_bytes_max);
}

}  // namespace edgelog::upgrade
