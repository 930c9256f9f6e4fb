#include "ops/use/numbers.h"

#include <cmath>

#include "common/text/numbers.h"
#include "lake/reader/numbers.h"
#include "ops/kafka/scan.h"
#include "ops/kafka/topics.h"
#include "ops/model/happened.h"
#include "ops/model/object.h"

namespace edgelog::ops::use {
namespace {

void take_numbers_of(const EventView& event, const NumberSearch& search, json::Reader& reader, const TakeNumber& take) {
  const std::int64_t at_ms = when_happened(event).at_ms;
  if (at_ms < search.period.from_ms || at_ms >= search.period.to_ms) return;
  const Object value = Object::parse(reader, event.value());
  for (const std::string& field : search.fields)
    if (const auto number = text::to_number<double>(value.value(field).text); number && std::isfinite(*number))
      take(event.key(), field, {at_ms, *number});
}

Status read_log_beyond(const Archive& archive, Cluster& cluster, const NumberSearch& search, const TakeNumber& take) {
  const std::int64_t from_ms = search.period.from_ms;
  auto ranges =
      ranges_since(cluster, search.topic, from_ms > device_lead_ms_max ? from_ms - device_lead_ms_max : at_start);
  TRY(ranges);
  archive.leave_to_log(*ranges);
  json::Reader json;
  const Reader::Visit visit = [&](const EventView& event) {
    const bool is_wanted =
        search.keys.empty() || std::binary_search(search.keys.begin(), search.keys.end(), event.key());
    if (is_wanted && !archive.repeats(event)) take_numbers_of(event, search, json, take);
    return true;
  };
  Reader reader(cluster);
  reader.select_sites(Search{.topic = search.topic, .filter = {}, .within = search.sites}.site_tags());
  reader.select_period({from_ms, search.period.to_ms});
  for (Range& range : *ranges)
    while (range.size() > 0) TRY(reader.read_retrying(search.topic, range, visit));
  if (reader.was_overtaken())
    return Error{Code::timeout, "retention has deleted events while they were read; try again"};
  return Ok{};
}

bool affects(const MissingPeriod& missing, meter::Span shown) {
  return missing.is_temporary() || (missing.from_ms < shown.to_ms && missing.to_ms > shown.from_ms);
}

}  // namespace

Status read_numbers(Cluster& cluster, const NumberSearch& search, const TakeNumber& take, Unread& missing) {
  const lake::Selection selection{
      .within = search.sites, .keys = search.keys, .from_ms = search.period.from_ms, .to_ms = search.period.to_ms};
  const auto archive = Archive::open(cluster, search.topic, selection, Prefer::lake);
  TRY(archive);
  if (const auto& period = archive->missing(); period && !missing.makes_incomplete && affects(*period, search.shown))
    missing = {cluster.options().shows ? period->sentence : period->error().what, period->makes_incomplete()};
  TRY(read_log_beyond(*archive, cluster, search, take));
  const auto take_row = [&take](const ArchivedNumber& number) {
    if (!number.is_state && std::isfinite(number.value)) take(number.key, number.field, {number.at_ms, number.value});
  };
  return visit_numbers(*archive, search.fields, take_row, Numerals::counted);
}

}  // namespace edgelog::ops::use
