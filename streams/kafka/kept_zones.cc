#include "streams/kafka/kept_zones.h"

#include "common/json/builder.h"
#include "common/json/object.h"
#include "ops/kafka/recomputations.h"

namespace edgelog::streams {
namespace {

constexpr char kept_zone_mark = ':';  // begins the key, before the site

}  // namespace

// The task has not fenced its previous owner yet, so it must not wait for an open transaction.
Status read_kept_zones(const Assignment& task, bool is_new, SiteClocks::Start& start, const std::atomic<bool>& stop) {
  const auto reader = TAKE(open_reader(task.environment.kafka, task.query));
  const auto places = reader->partitions(ops::tables_topic_of(task.query.name));
  if (!places && (places.error().code == Code::not_found || places.error().code == Code::denied)) return Ok{};
  TRY(places);
  const auto starts = TAKE(offsets_from(*reader, *places, no_time));
  auto ends = TAKE(offsets_from(*reader, *places, end_of_time));
  auto scan = TAKE(Scan::between(*reader, starts, std::move(ends)));
  const auto take = [&](const Record& record) -> Status {
    if (!record.key || !record.key->starts_with(kept_zone_mark)) return Ok{};
    const std::string site(record.key->substr(1));
    start.kept.erase(site);
    start.former.erase(site);
    const bool is_former = is_new && reader->header(record, std::string(ops::migrated_header)).empty();
    ZoneLabels& zones = is_former ? start.former : start.kept;
    if (const auto stored = json::Object::parse(record.value.value_or(""))) zones[site] = stored->text("zone");
    return Ok{};
  };
  return scan.finish(take, stop);
}

Status send_kept_zones(const ZoneLabels& zones, Publisher& publisher) {
  for (const auto& [site, zone] : zones) {
    const std::string value = json::Builder().integer("v", 1).text("zone", zone).json();
    TRY(publisher.send_to_tables_topic(kept_zone_mark + site,
                                       zone.empty() ? std::nullopt : std::optional<std::string_view>(value)));
  }
  return Ok{};
}

}  // namespace edgelog::streams
