#pragma once
// Chooses TCP's segment size for a path that drops large packets without telling (RFC 2923, 2.1). Linux probes for that
// only with a sysctl, and an open connection cannot be given smaller segments, so the choice is for the next one. Pure.
#include <cstddef>

#include "common/base/time.h"

namespace edgelog::io {

// The first passes every IPv6 path and nearly every tunnel. The second is TCP's default (RFC 9293, 3.7.1).
inline constexpr std::size_t small_segment_bytes = 1200, smallest_segment_bytes = 536;

// What TCP knows of a connection.
struct PathSigns {
  std::size_t segment_bytes = 0;      // 0: there was no connection
  std::size_t stuck_bytes = 0;        // what is left of the oldest write that is not delivered
  std::size_t largest_delivered = 0;  // of the writes
  std::size_t largest_received = 0;   // of the segments
  int repeats = 0;                    // of the oldest segment, after timeouts
  bool later_delivered = false;       // the peer has segments that follow it
  bool later_received = false;        // we have segments that follow a missing one
  Duration unanswered{0};             // since the first write after the peer's last bytes
};

class SegmentSize {
 public:
  // For the next connection; 0: the system's.
  std::size_t bytes() const { return bytes_; }
  // Large packets were seen to vanish while small ones passed. Without that, bytes() is only a precaution.
  bool drops_large_packets() const { return proved_; }

  // Whether an open connection has shown enough to be replaced without waiting for its timeouts.
  bool is_hopeless(const PathSigns& signs) const;
  // A connection or an attempt is over. True: bytes() has changed.
  bool ended(Instant now, const PathSigns& signs);

 private:
  bool proves_large_writes_vanish(const PathSigns& signs) const;
  bool shrink(Instant now, std::size_t below, bool proved);

  std::size_t bytes_ = 0;
  bool proved_ = false;
  Instant retry_full_at_ = never;
  // Of the connection before.
  std::size_t stuck_before_ = 0;
  bool stalled_before_ = false;
};

}  // namespace edgelog::io
