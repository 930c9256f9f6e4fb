#include "ops/model/meters.h"

#include "common/meter/fields.h"
#include "common/text/numbers.h"
#include "ops/model/document.h"

namespace edgelog::ops {

Meter meter_in(const json::Object& told) {
  return {told.text("key", 1024), told.text("topic", 256), told.text("field", 256)};
}

void put_meter(Document& out, const Meter& meter) {
  out.put("key", meter.key);
  out.put("topic", meter.topic);
  out.put("field", meter.field);
}

std::vector<Meter> replaced_meters_in(const json::Object& told) {
  constexpr std::size_t replaced_max = 200;
  std::vector<Meter> meters;
  for (const json::Object& one : told.objects("replaces"))
    if (meters.size() < replaced_max) meters.push_back(meter_in(one));
  return meters;
}

ImportSummary import_summary_of(const Object& record) {
  ImportSummary summary{.site = record.text("site"),
                        .topic = record.text("topic"),
                        .zone = record.text("zone"),
                        .events = record.count("events"),
                        .imported_ms = record.count("imported_ms"),
                        .makes_total = record.is_true("total"),
                        .total_ms = record.count("total_ms"),
                        .is_decided = record.is_true("decided"),
                        .replaces = replaced_meters_in(record)};
  const auto periods = record.array("periods");
  for (std::size_t last = 2; last < periods.size(); last += 3)
    summary.last_ms = std::max(summary.last_ms, text::number_in<std::int64_t>(periods[last].raw.substr(0, 13)));
  for (const json::Object& one : record.objects("thermometers"))
    summary.thermometers.push_back(summary.site + '/' + one.text("device", 256));
  if (!record.has("meters")) return summary;
  summary.meters.emplace();
  for (const json::Object& one : record.objects("meters"))
    if (meter::quantity_of(one.text("field")))
      summary.meters->push_back({summary.site + '/' + one.text("device", 256), summary.topic, one.text("field")});
  return summary;
}

}  // namespace edgelog::ops
