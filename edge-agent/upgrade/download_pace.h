#pragma once
// When a download asks for its next part, and how large that is. Parts share the link with the acknowledgements of
// events, so only one is under way, it takes about half a second, and as long a pause follows it. Pure.
#include <cstdint>

#include "common/base/time.h"

namespace edgelog::upgrade {

class DownloadPace {
 public:
  static constexpr std::int32_t part_bytes_min = 1 << 10, part_bytes_max = 64 << 10;

  // `events_wait`: the link is full. The download then crawls, but goes on, since a new version may be the remedy.
  Instant due(bool events_wait) const;
  // Returns how many bytes to ask for.
  std::int32_t ask(Instant now, bool events_wait);
  void answered(Instant now);
  void rest_until(Instant end);

 private:
  std::int32_t part_bytes_ = part_bytes_min;
  std::int64_t unanswered_ = 0;  // requests in a row
  Instant asked_at_ = never, due_{};
  Duration round_trip_ = seconds(3600);  // the shortest that was seen
};

// How much of the disk a download leaves to events.
enum class Room : std::uint8_t {
  enough,
  pause,      // The rest would not fit.
  give_back,  // Events need what it has taken.
};
inline constexpr std::int64_t spare_bytes = 32 << 20;
struct Space {
  std::int64_t free = 0, wanted = 0;  // `wanted`: by the rest of the package, and by the unpacked files
};
constexpr Room room_for(Space space) {
  if (space.free < spare_bytes / 2) return Room::give_back;
  return space.free - space.wanted < spare_bytes ? Room::pause : Room::enough;
}

}  // namespace edgelog::upgrade
