#include "lake/rows/order.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>

#include "common/text/iso8601.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::lake {
namespace {

constexpr std::int32_t no_month = INT32_MIN;
constexpr std::int64_t day_us = 86'400'000'000;

struct SortKey {
  std::int32_t month = no_month;
  std::uint32_t site = 0, device = 0;
  std::int64_t time = 0;
  std::uint32_t row = 0;

  bool operator<(const SortKey& other) const {
    return std::tie(month, site, device, time, row) <
           std::tie(other.month, other.site, other.device, other.time, other.row);
  }
};

std::int64_t day_of(std::int64_t time_us) { return time_us / day_us - (time_us % day_us < 0 ? 1 : 0); }

void add_times(const Cells& times, std::vector<SortKey>& keys) {
  std::int64_t known_day = 0;
  std::int32_t month = 0;
  for (std::size_t i = 0; i < times.rows.size(); ++i) {
    const std::int64_t time = times.values[i], day = day_of(time);
    if (std::exchange(known_day, day) != day) month = month_of(time);
    keys[times.rows[i]].month = month;
    keys[times.rows[i]].time = time;
  }
}

void add_ranks(const Cells& names, std::uint32_t SortKey::* part, std::vector<SortKey>& keys) {
  std::vector<std::uint32_t> by_name(names.texts.size()), rank(names.texts.size());
  std::iota(by_name.begin(), by_name.end(), 0);
  std::sort(by_name.begin(), by_name.end(), [&](auto a, auto b) { return names.texts.at(a) < names.texts.at(b); });
  for (std::uint32_t i = 0; i < by_name.size(); ++i) rank[by_name[i]] = i + 1;
  for (std::size_t i = 0; i < names.rows.size(); ++i)
    keys[names.rows[i]].*part = rank[static_cast<std::size_t>(names.values[i])];
}

}  // namespace

std::int32_t month_of(std::int64_t time_us) {
  const text::Date date = text::date_of(day_of(time_us));
  return static_cast<std::int32_t>((date.year - 1970) * 12 + date.month - 1);
}

std::vector<MonthSpan> sort_by_month(Rows& rows, WithinSite within_site) {
  std::vector<SortKey> keys(rows.count);
  for (std::uint32_t row = 0; row < keys.size(); ++row) keys[row].row = row;
  add_times(rows.cells(fixed::event_time), keys);
  add_ranks(rows.cells(fixed::site), &SortKey::site, keys);
  if (within_site == WithinSite::by_device_and_time) add_ranks(rows.cells(fixed::device), &SortKey::device, keys);
  if (!std::is_sorted(keys.begin(), keys.end())) {
    std::sort(keys.begin(), keys.end());
    std::vector<std::uint32_t> order(keys.size());
    std::ranges::transform(keys, order.begin(), &SortKey::row);
    rows.rearrange(order);
  }
  std::vector<MonthSpan> months;
  for (std::size_t row = 0; row < keys.size(); ++row) {
    const std::int32_t month = keys[row].month;
    if (row == 0 || month != keys[row - 1].month)
      months.push_back({month == no_month ? std::nullopt : std::optional(month), {row, row}});
    ++months.back().rows.to;
  }
  return months;
}

}  // namespace edgelog::lake
