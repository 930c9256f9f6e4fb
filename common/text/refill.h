#pragma once
// The header of an event that a site has sent again after a restore, and how a reader tells whether it has read that
// event before. docs/internals/decisions/refill.md gives the reasons. Pure.
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::text {

// Its value is never empty. It lists the event's former places, oldest first, as in "3:1200,1507:40", or is "unknown".
inline constexpr const char* refill_header = "edgelog.refill";
inline constexpr const char* no_former_place = "unknown";

// Under this leader epoch, the partition had the event at this offset.
struct FormerPlace {
  std::int64_t epoch = 0, offset = 0;
  bool is_exact = true;  // Otherwise the offset is an upper bound, as in "3~1200".
  bool operator==(const FormerPlace&) const = default;
};

std::string refill_value(std::span<const FormerPlace> places);
// Only the exact places of the record itself.
std::vector<FormerPlace> former_places(std::string_view refill_value);

// A query's result has no former place of its own. It names those of its input record, and the task and input as the
// task's marks do (streams/core/marks.h).
inline constexpr const char* result_mark_header = "edgelog.mark";
std::string refill_value_of_result(std::string_view task, std::int64_t input_id, std::string_view value_of_input);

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

  // Takes the header edgelog.mark of a record that was read. It says how far the results of a query's inputs have come.
  void note_mark(std::string_view mark);
  // Only the latest restores are remembered.
  void add(const Restore& restore);
  // Whether the reader has read the record with this value of the header. False for an empty value.
  bool has(std::string_view refill_value) const;
  bool empty() const { return ranges_.empty(); }
  // It consists of digits, colons and commas.
  std::string text() const;

 private:
  struct Range {
    std::int64_t first_epoch = 0, last_epoch = 0, first_offset = 0, end_offset = 0;
    std::int64_t input = 0;  // The offsets are those of this input of a query; 0: of the partition itself.
  };
  std::vector<Range> ranges_;
  std::map<std::int64_t, std::int64_t> input_ends_;
};

}  // namespace edgelog::text
