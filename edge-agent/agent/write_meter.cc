#include "edge-agent/agent/write_meter.h"

#include <algorithm>
#include <cstdlib>

namespace edgelog::agent {

void WriteMeter::observe(Instant now, std::int64_t total) {
  constexpr Duration hour = seconds(3600), span_min = seconds(60), steady_max = seconds(6 * 3600);
  constexpr std::size_t samples_max = 25;
  constexpr std::int64_t telling_bytes = 1 << 20;
  if (hours_.empty() || now - hours_.back().at >= hour) hours_.push_back({now, total});
  if (hours_.size() > samples_max) hours_.pop_front();
  const Duration span = now - hours_.front().at;
  if (span < span_min) return;
  const std::int64_t written = total - hours_.front().total;
  bytes_per_day_ = written * 86'400 / (to_millis(span) / 1000);
  if (now < steady_until_ || (written < telling_bytes && span < hour)) return;
  if (std::abs(bytes_per_day_ - steady_) <= steady_ / 8) return;
  steady_ = bytes_per_day_;
  steady_until_ = now + std::min(span, steady_max);
}

}  // namespace edgelog::agent
