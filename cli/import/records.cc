#include "cli/import/records.h"

#include <fmt/core.h>

#include "common/json/builder.h"
#include "common/text/numbers.h"
#include "common/uplink/imported.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"
#include "ops/model/object.h"
#include "ops/model/watched.h"

namespace edgelog::ops::importing {
namespace {

constexpr std::size_t recorded_devices_max = 1'000;

}  // namespace

ProducerId ImportRecord::producer() const {
  return uplink::import_producer_id(site, static_cast<std::uint32_t>(uplink::sha256_prefix(id)));
}

std::uint32_t device_hash(std::string_view device) { return uplink::murmur2(device) + 1; }

ImportRecord record_for(const std::string& site, const std::string& topic, const Findings& findings) {
  const std::uint64_t id =
      uplink::sha256_prefix(fmt::format("{} {} {} {}", findings.fingerprint, findings.events, topic, site));
  ImportRecord record{fmt::format("{:016x}", id), site, topic, ""};
  record.readings = fmt::format("{:016x}", findings.readings);
  for (const auto& [name, device] : findings.devices) {
    Period& period =
        record.periods[findings.devices.size() > recorded_devices_max ? ImportRecord::any_device : device_hash(name)];
    period.add(device.period.first_ms);
    period.add(device.period.last_ms);
  }
  return record;
}

Result<std::map<std::string, ImportRecord>> read_records(Cluster& cluster, const ImportRecord& own) {
  std::map<std::string, ImportRecord> records;
  json::Reader reader;
  const Reader::Visit visit = [&](const EventView& stored) {
    if (!stored.key().starts_with(uplink::import_key_prefix)) return true;
    const Object told = Object::parse(reader, stored.value());
    const std::string id(stored.key().substr(uplink::import_key_prefix.size()));
    records.erase(id);
    if (told.text("site") != own.site || told.text("topic") != own.topic) return true;
    ImportRecord& record = records[id] = {id,
                                          own.site,
                                          own.topic,
                                          told.text("topic_id"),
                                          PartitionIndex{static_cast<std::int32_t>(told.count("partition"))},
                                          told.count("offset"),
                                          told.count("round"),
                                          told.count("events")};
    record.readings = told.text("readings");
    const auto numbers = told.array("periods", 3 * recorded_devices_max);
    const auto number = [&](std::size_t at) { return text::number_in<std::int64_t>(numbers[at].raw); };
    for (std::size_t i = 0; i + 2 < numbers.size(); i += 3)
      record.periods[static_cast<std::uint32_t>(number(i))] = {number(i + 1), number(i + 2)};
    return true;
  };
  Follower follower(cluster, watch_topic);
  TRY(cluster.retrying([&] { return follower.read_on(visit); }));
  return records;
}

Status write_record(Cluster& cluster, const ImportRecord& record) {
  std::vector<std::string> periods;
  for (const auto& [device, period] : record.periods)
    periods.push_back(fmt::format("{},{},{}", device, period.first_ms, period.last_ms));
  json::Builder value;
  value.integer("v", 1).text("site", record.site).text("topic", record.topic).text("topic_id", record.topic_id);
  value.integer("partition", record.partition.value()).integer("offset", record.offset).integer("round", record.round);
  value.integer("events", record.events).array("periods", periods).text("readings", record.readings);
  TRY(ensure_table(cluster, watch_topic));
  TableWriter writer(cluster, watch_topic);
  writer.put(std::string(uplink::import_key_prefix) + record.id, value.json());
  return writer.flush();
}

}  // namespace edgelog::ops::importing
