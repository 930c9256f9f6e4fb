// What a replacement would change, before it is saved.
#include <fmt/core.h>

#include <cmath>

#include "common/text/numbers.h"
#include "console/meters.h"
#include "ops/use/calendar.h"

namespace edgelog::ops::console {
namespace {

Status read_reading(const http::Request& request, std::string_view name, std::optional<double>& reading) {
  if (request.parameter(name).empty()) return Ok{};
  reading = text::to_number<double>(request.parameter(name));
  if (reading && std::isfinite(*reading) && *reading >= 0) return Ok{};
  return Error{Code::invalid, fmt::format("{}: expected a reading of 0 or more, in the unit of the field.", name)};
}

Result<ReplacementEntry> asked_entry(const http::Request& request) {
  const std::int64_t latest_ms = io::wall_now().value() + meter::long_pause_ms;
  ReplacementEntry entry;
  TRY(read_parameter(request, "replaced_ms", entry.told.at_ms, INT64_MAX));
  if (entry.told.at_ms > latest_ms)
    return Error{Code::invalid, "replaced_ms: expected the time of the replacement, which is not in the future."};
  TRY(read_parameter(request, "instead_of_ms", entry.instead_of_ms, latest_ms));
  TRY(read_reading(request, "old_last", entry.told.old_last));
  TRY(read_reading(request, "new_first", entry.told.new_first));
  return entry;
}

// A step counts in the month of its second reading, which for a yearly meter may be a year later.
Result<use::Calendar> months_around(std::int64_t one_ms, std::int64_t other_ms, const std::string& zone) {
  const text::Date first = use::month_after(use::date_in_zone(std::min(one_ms, other_ms), zone), -2);
  const text::Date last = use::month_after(use::date_in_zone(std::max(one_ms, other_ms), zone), 12);
  return use::calendar_of(use::Unit::month, first, last, moments_in_zone_or_offset(zone));
}

void put_changed_months(Document& out, const use::Calendar& months, const use::MeterUse& before,
                        const use::MeterUse& after) {
  std::vector<std::size_t> changed;
  for (std::size_t i = 0; i < months.spans.size(); ++i) {
    const use::Total one = use::total_of({&before, 1}, i), other = use::total_of({&after, 1}, i);
    if (one.used != other.used || one.in_doubt != other.in_doubt) changed.push_back(i);
  }
  out.put_rows("months", changed, [&](std::size_t i) {
    out.put("label", months.labels[i]);
    put_total(out, "before", use::total_of({&before, 1}, i));
    put_total(out, "after", use::total_of({&after, 1}, i));
  });
}

}  // namespace

// An entry at the very time of a stored one corrects that one. A correction may be repeated after a lost answer.
Result<meter::Replacement> place_entry(Cluster& cluster, use::MeterUse& meter, const ReplacementEntry& entry) {
  std::erase_if(meter.replaced, [&entry](const meter::Replacement& stored) {
    const bool is_repeat = entry.instead_of_ms != unknown && stored.old_last && stored.new_first &&
                           stored.old_last == entry.told.old_last && stored.new_first == entry.told.new_first;
    return stored.at_ms == entry.instead_of_ms || stored.at_ms == entry.told.at_ms || is_repeat;
  });
  return use::place_replacement(cluster, meter, entry.told);
}

Status put_trial(Document& out, Visit& visit, const use::MeterUse& meter, const std::string& zone) {
  if (visit.request.parameter("replaced_ms").empty()) return Ok{};
  const auto entry = TAKE(asked_entry(visit.request));
  return visit.with_cluster("", [&](Cluster& cluster) -> Status {
    std::vector<use::MeterUse> both(2, {meter.site, meter.meter, meter.replaced});
    const auto placed = TAKE(place_entry(cluster, both[1], entry));
    meter::Replacements& all = both[1].replaced;
    all.insert(std::ranges::upper_bound(all, placed.at_ms, {}, &meter::Replacement::at_ms), placed);
    const std::int64_t former_ms = entry.instead_of_ms == unknown ? placed.at_ms : entry.instead_of_ms;
    const auto months = TAKE(months_around(placed.at_ms, former_ms, zone));
    for (use::MeterUse& one : both) one.spans = months.spans;
    use::Unread missing;
    TRY(read_use(cluster, both, missing));
    out.put_object("trial", [&] {
      out.put("replaced_ms", placed.at_ms);
      put_changed_months(out, months, both[0], both[1]);
    });
    return Ok{};
  });
}

}  // namespace edgelog::ops::console
