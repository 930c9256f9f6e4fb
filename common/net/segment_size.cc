#include "common/net/segment_size.h"

#include <algorithm>
#include <utility>

namespace edgelog::io {
namespace {

constexpr int telling_repeats = 4;  // 3 s at least; a lossy link seldom loses one segment five times
constexpr Duration telling_silence = seconds(5), small_segments_last = seconds(86'400);

// The size of the packet that TCP repeats, if none as large has passed and a smaller size exists; else 0.
std::size_t stuck_segment(const PathSigns& signs) {
  const std::size_t bytes = std::min(signs.stuck_bytes, signs.segment_bytes);
  return signs.repeats > 0 && bytes > std::max(signs.largest_delivered, smallest_segment_bytes) ? bytes : 0;
}

// The peer has all our bytes. Either it hangs, or its answer is too large for the way back.
bool lacks_answer(const PathSigns& signs) {
  return signs.stuck_bytes == 0 && signs.unanswered >= telling_silence && signs.largest_received < signs.segment_bytes;
}

}  // namespace

// One stall may be an outage, or a router that has forgotten the connection. Neither lets later segments pass, nor
// stops the next connection at the same size.
bool SegmentSize::proves_large_writes_vanish(const PathSigns& signs) const {
  if (stuck_segment(signs) == 0) return false;
  return (signs.later_delivered && signs.repeats >= telling_repeats) || stuck_before_ > signs.largest_delivered;
}

bool SegmentSize::is_hopeless(const PathSigns& signs) const {
  return signs.repeats >= telling_repeats && proves_large_writes_vanish(signs);
}

bool SegmentSize::ended(Instant now, const PathSigns& signs) {
  if (signs.segment_bytes == 0) return false;
  if (proves_large_writes_vanish(signs)) return shrink(now, stuck_segment(signs), true);
  if (lacks_answer(signs) && signs.later_received) return shrink(now, signs.segment_bytes, true);
  const bool stalled = lacks_answer(signs) || (signs.repeats > 0 && signs.largest_delivered < signs.segment_bytes);
  stuck_before_ = stuck_segment(signs);
  if (std::exchange(stalled_before_, stalled) && stalled && stuck_before_ == 0 &&
      signs.segment_bytes > smallest_segment_bytes)
    return shrink(now, signs.segment_bytes, proved_);
  if (now < retry_full_at_) return false;
  *this = {};
  return true;
}

bool SegmentSize::shrink(Instant now, std::size_t below, bool proved) {
  const std::size_t before = bytes_;
  *this = {};
  bytes_ = below > small_segment_bytes ? small_segment_bytes : smallest_segment_bytes;
  proved_ = proved;
  retry_full_at_ = now + small_segments_last;
  return bytes_ != before;
}

}  // namespace edgelog::io
