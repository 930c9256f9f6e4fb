#include "streams/kafka/kept_zones.h"

#include "common/json/builder.h"
#include "common/json/object.h"
#include "ops/kafka/recomputations.h"

namespace edgelog::streams {
namespace {

constexpr char kept_zone_mark = ':';  // begins the key, before the site

}  // namespace

// The task has not fenced its previous owner yet, so it must not wait for an open transaction.
Result<ZoneLabels> read_kept_zones(const Assignment& task, const std::atomic<bool>& stop) {
  ZoneLabels zones;
  const auto reader = TAKE(open_reader(task.environment.kafka, task.query));
  const auto places = reader->partitions(ops::tables_topic_of(task.query.name));
  if (!places && (places.error().code == Code::not_found || places.error().code == Code::denied)) return zones;
  TRY(places);
  const auto starts = TAKE(offsets_from(*reader, *places, no_time));
  auto ends = TAKE(offsets_from(*reader, *places, end_of_time));
  auto scan = TAKE(Scan::between(*reader, starts, std::move(ends)));
  const auto take = [&](const Record& record) -> Status {
    if (!record.key || !record.key->starts_with(kept_zone_mark)) return Ok{};
    const std::string site(record.key->substr(1));
    zones.erase(site);
    if (const auto stored = json::Object::parse(record.value.value_or(""))) zones[site] = stored->text("zone");
    return Ok{};
  };
  TRY(scan.finish(take, stop));
  return zones;
}

Result<bool> send_kept_zones(const ZoneLabels& zones, Publisher& publisher) {
  const auto may_store = TAKE(publisher.open_tables_topic());
  if (!may_store) return false;
  for (const auto& [site, zone] : zones) {
    const std::string value = json::Builder().integer("v", 1).text("zone", zone).json();
    TRY(publisher.send_to_tables_topic(kept_zone_mark + site,
                                       zone.empty() ? std::nullopt : std::optional<std::string_view>(value)));
  }
  return true;
}

}  // namespace edgelog::streams
