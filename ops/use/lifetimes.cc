#include "ops/use/lifetimes.h"

#include "common/meter/fields.h"
#include "lake/reader/numbers.h"
#include "ops/model/building.h"

namespace edgelog::ops::use {
namespace {

// The first and the last rows of a meter. An interval's neighbour tells how long it is.
class OuterRows {
 public:
  void add(std::int64_t time_ms, bool is_interval) {
    if (!is_interval) return extend({time_ms, time_ms});
    intervals_.insert(time_ms);
    if (intervals_.size() > 4) intervals_.erase(std::next(intervals_.begin(), 2));
  }

  std::optional<meter::Span> lifetime() {
    std::vector<meter::Reading> rows;
    rows.reserve(intervals_.size());
    for (const std::int64_t time_ms : intervals_) rows.push_back({time_ms, 0});
    if (rows.empty()) return span_;
    extend(meter::share_of(rows, rows.front().time_ms, {}).measured);
    extend(meter::share_of(rows, rows.back().time_ms, {}).measured);
    return span_;
  }

 private:
  void extend(meter::Span more) {
    const meter::Span known = span_.value_or(more);
    span_ = {std::min(known.from_ms, more.from_ms), std::max(known.to_ms, more.to_ms)};
  }

  std::optional<meter::Span> span_;
  std::set<std::int64_t> intervals_;
};

std::vector<std::string> all_meter_fields() {
  std::vector<std::string> fields;
  for (const meter::Quantity& quantity : meter::quantities)
    fields.insert(fields.end(), {std::string(quantity.counter), std::string(quantity.interval)});
  return fields;
}

Status find_lifetimes_in(Cluster& cluster, const std::string& topic, std::span<MeterUse* const> meters,
                         Unread& missing) {
  std::set<std::string> sites, keys;
  std::map<std::pair<std::string_view, const meter::Quantity*>, OuterRows> rows;
  for (const MeterUse* use : meters) {
    sites.insert(use->site);
    keys.insert(use->meter.key);
    rows.try_emplace({use->meter.key, meter::quantity_of(use->meter.field)});
  }
  const TakeNumber take = [&rows](std::string_view key, std::string_view field, meter::Reading reading) {
    if (const auto found = rows.find({key, meter::quantity_of(field)}); found != rows.end())
      found->second.add(reading.time_ms, field == found->first.second->interval);
  };
  const NumberSearch search{
      topic,          {sites.begin(), sites.end()}, {keys.begin(), keys.end()}, all_meter_fields(),
      {0, INT64_MAX}, {INT64_MIN, INT64_MIN}};
  TRY(read_numbers(cluster, search, take, missing));
  for (MeterUse* use : meters)
    use->lifetime = rows.at({use->meter.key, meter::quantity_of(use->meter.field)}).lifetime();
  return Ok{};
}

}  // namespace

Status find_lifetimes(Cluster& cluster, std::span<MeterUse* const> meters, Unread& missing) {
  std::map<std::string, std::vector<MeterUse*>> by_topic;
  for (MeterUse* use : meters) by_topic[use->meter.topic].push_back(use);
  for (const auto& [topic, some] : by_topic) TRY(find_lifetimes_in(cluster, topic, some, missing));
  return Ok{};
}

Status find_archived_meters(Cluster& cluster, const std::string& site, const std::string& topic, std::int64_t since_ms,
                            ArchivedMeters& found) {
  constexpr std::size_t found_max = 1'000;
  const auto archive = TAKE(Archive::open(cluster, topic, {.within = {site}, .from_ms = since_ms}, Prefer::lake));
  if (const auto& period = archive.missing(); period && period->is_temporary())
    return Error{Code::io, period->sentence};
  Meter last;
  std::int64_t* last_ms = nullptr;  // Rows are clustered by device.
  const auto take = [&](const ArchivedNumber& number) {
    const meter::Quantity* const quantity = meter::quantity_of(number.field);
    if (number.is_state || !quantity || !is_key_of(site, number.key)) return;
    if (last.key != number.key || last.field != quantity->counter) {
      last = {std::string(number.key), topic, std::string(quantity->counter)};
      last_ms = found.size() < found_max || found.contains(last) ? &found[last] : nullptr;
    }
    if (last_ms) *last_ms = std::max(*last_ms, number.at_ms);
  };
  return visit_numbers(archive, all_meter_fields(), take, Numerals::counted);
}

}  // namespace edgelog::ops::use
