#pragma once
// The numbers and booleans of an archive's rows, for charts and meters.
#include "ops/lake/archive.h"

namespace edgelog::ops {

// Its views are valid during the visit.
struct ArchivedNumber {
  std::string_view key;
  std::string_view field;  // Nested names are joined by dots.
  std::int64_t at_ms = 0;  // the event_time
  double value = 0;
  bool is_state = false;  // It was true or false.
};

// Reads only the columns of `fields`, or those of all fields if none is given. The order is not that of time.
Status visit_numbers(const Archive& archive, const std::vector<std::string>& fields,
                     const std::function<void(const ArchivedNumber&)>& visit);

}  // namespace edgelog::ops
