#pragma once
// The header of an event that a site has sent again after a restore, and how a reader tells whether it has read that
// event before. docs/internals/decisions/refill.md gives the reasons. Pure.
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::text {

// Its value is never empty. It lists the event's former places, oldest first, as in "3:1200,1507:40", or is "unknown".
inline constexpr const char* refill_header = "edgelog.refill";
inline constexpr const char* no_former_place = "unknown";

// Under this leader epoch, the partition had the event at this offset. Rarely, the offset is only an upper bound.
struct FormerPlace {
  std::int64_t epoch = 0, offset = 0;
  bool operator==(const FormerPlace&) const = default;
};

std::string refill_value(std::span<const FormerPlace> places);
// Leaves out whatever is not a place.
std::vector<FormerPlace> former_places(std::string_view refill_value);

// The parts of one partition that a reader had read, and that restores then took from the log. The reader stores text()
// in the same transaction as its position.
class LostReads {
 public:
  struct Restore {
    std::int64_t read_in_epoch = 0, present_epoch = 0;
    std::int64_t fork = 0, next = 0;  // The log went back to `fork`, and the reader had read everything below `next`.
  };

  LostReads() = default;
  explicit LostReads(std::string_view text);

  // Only the latest eight restores are remembered.
  void add(const Restore& restore);
  // Whether the reader has read the record with this value of the header. False for an empty value.
  bool has(std::string_view refill_value) const;
  bool empty() const { return ranges_.empty(); }
  // It consists of digits, colons and commas.
  std::string text() const;

 private:
  struct Range {
    std::int64_t first_epoch = 0, last_epoch = 0, first_offset = 0, end_offset = 0;
  };
  std::vector<Range> ranges_;
};

}  // namespace edgelog::text
