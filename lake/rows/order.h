#pragma once
// The order of rows in a topic's files: by month, site and time. Readers skip what a query's site and time exclude.
#include <optional>
#include <vector>

#include "lake/rows/rows.h"

namespace edgelog::lake {

// The rows [from, to).
struct Span {
  std::size_t from = 0, to = 0;
  std::size_t size() const { return to - from; }
};

struct MonthSpan {
  std::optional<std::int32_t> month;  // Since January 1970. Rows without a time have none.
  Span rows;
};

std::int32_t month_of(std::int64_t time_us);

enum class WithinSite : unsigned char { by_time, by_device_and_time };

// Sorts rows that have the fixed columns. Rows that tie keep their order.
std::vector<MonthSpan> sort_by_month(Rows& rows, WithinSite within_site = WithinSite::by_time);

}  // namespace edgelog::lake
