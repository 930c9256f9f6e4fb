#pragma once
// The numbers and booleans of an archive's rows, for charts and meters.
#include "lake/reader/archive.h"

namespace edgelog::ops {

// Its views are valid during the visit.
struct ArchivedNumber {
  std::string_view key;
  std::string_view field;  // Nested names are joined by dots.
  std::int64_t at_ms = 0;  // the event_time
  double value = 0;
  bool is_state = false;  // It was true or false.
};

// Texts that spell a number, such as "21.5". A reader must treat them here as it does in the log.
enum class Numerals : std::uint8_t { skipped, counted };

// Reads only the columns of `fields`, or those of all fields if none is given. The order is not that of time.
Status visit_numbers(const Archive& archive, const std::vector<std::string>& fields,
                     const std::function<void(const ArchivedNumber&)>& visit, Numerals numerals = Numerals::skipped);

}  // namespace edgelog::ops
