#include "cli/import/records.h"

#include <fmt/format.h>

#include "common/json/builder.h"
#include "common/text/numbers.h"
#include "common/uplink/imported.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"
#include "ops/kafka/undone.h"
#include "ops/model/document.h"
#include "ops/model/object.h"
#include "ops/model/site_register.h"
#include "ops/model/watched.h"

namespace edgelog::ops::importing {
namespace {

constexpr std::size_t recorded_devices_max = ImportRecord::devices_max;

ImportRecord record_in(const std::string& id, const Object& told) {
  ImportRecord record{.id = id,
                      .site = told.text("site"),
                      .topic = told.text("topic"),
                      .topic_id = told.text("topic_id"),
                      .partition = PartitionIndex{static_cast<std::int32_t>(told.count("partition"))},
                      .offset = told.is_true("lost") ? 0 : told.count("offset"),
                      .round = told.count("round"),
                      .events = told.count("events"),
                      .readings = told.text("readings"),
                      .imported_ms = told.count("imported_ms"),
                      .zone = told.text("zone"),
                      .meters = std::string(told.value("meters").raw),
                      .thermometers = std::string(told.value("thermometers").raw),
                      .makes_total = told.is_true("total"),
                      .lost = told.is_true("lost"),
                      .total_ms = told.count("total_ms"),
                      .is_decided = told.is_true("decided"),
                      .replaces = replaced_meters_in(told)};
  auto numbers = told.array("periods", 3 * recorded_devices_max);
  const auto number = [&](std::size_t at) { return text::number_in<std::int64_t>(numbers[at].raw); };
  for (std::size_t i = 0; i + 2 < numbers.size(); i += 3)
    record.periods[static_cast<std::uint32_t>(number(i))] = {number(i + 1), number(i + 2)};
  numbers = told.array("last_intervals", 3 * recorded_devices_max);
  for (std::size_t i = 0; i + 2 < numbers.size(); i += 3)
    record.last_intervals[static_cast<std::uint32_t>(number(i))] = {number(i + 1),
                                                                    static_cast<std::uint32_t>(number(i + 2))};
  return record;
}

std::string meters_json(const Findings& findings) {
  std::vector<std::string> meters;
  for (const auto& [name, device] : findings.devices)
    for (const auto& [quantity, meter] : device.meters)
      if (meters.size() < recorded_devices_max)
        meters.push_back(json::Builder().text("device", name).text("field", quantity->counter).json());
  return fmt::format("[{}]", fmt::join(meters, ","));
}

std::string thermometers_json(const Findings& findings) {
  std::vector<std::string> devices;
  for (const auto& [name, device] : findings.devices)
    if (device.has_temperature && devices.size() < recorded_devices_max)
      devices.push_back(json::Builder().text("device", name).json());
  return devices.empty() ? "" : fmt::format("[{}]", fmt::join(devices, ","));
}

}  // namespace

Period ImportRecord::period() const {
  Period whole;
  for (const auto& [device, one] : periods) {
    whole.add(one.first_ms);
    whole.add(one.last_ms);
  }
  return whole;
}

ProducerId ImportRecord::producer() const {
  return uplink::import_producer_id(site, static_cast<std::uint32_t>(uplink::sha256_prefix(id)));
}

bool share_a_period(const ImportRecord& one, const ImportRecord& other) {
  if (one.id == other.id || one.site != other.site || one.topic != other.topic) return false;
  return std::ranges::any_of(one.periods, [&other](const auto& own) {
    const auto found = other.periods.find(own.first);
    return found != other.periods.end() && found->second.meets(own.second);
  });
}

std::int64_t longest_common_ms(const std::vector<const ImportRecord*>& imports, std::string_view device,
                               std::string_view other_device) {
  const auto periods_of = [&imports](std::string_view name) {
    std::vector<Period> periods;
    for (const ImportRecord* import : imports)
      if (const auto found = import->periods.find(device_hash(name)); found != import->periods.end())
        periods.push_back(found->second);
    return periods;
  };
  const std::vector<Period> others = periods_of(other_device);
  std::int64_t longest_ms = 0;
  for (const Period& one : periods_of(device))
    for (const Period& other : others)
      longest_ms = std::max(longest_ms, std::min(one.last_ms, other.last_ms) - std::max(one.first_ms, other.first_ms));
  return longest_ms;
}

std::uint32_t device_hash(std::string_view device) { return uplink::murmur2(device) + 1; }

ImportRecord record_for(const std::string& site, const std::string& topic, const Findings& findings) {
  const std::uint64_t id =
      uplink::sha256_prefix(fmt::format("{} {} {} {}", findings.fingerprint, findings.events, topic, site));
  ImportRecord record{fmt::format("{:016x}", id), site, topic, ""};
  record.readings = fmt::format("{:016x}", findings.readings);
  record.meters = meters_json(findings);
  record.thermometers = thermometers_json(findings);
  for (const auto& [name, device] : findings.devices) {
    Period& period =
        record.periods[findings.devices.size() > recorded_devices_max ? ImportRecord::any_device : device_hash(name)];
    period.add(device.period.first_ms);
    period.add(device.period.last_ms);
    const Intervals& intervals = device.intervals;
    if (intervals.last_start_ms() == device.period.last_ms && findings.devices.size() <= recorded_devices_max)
      record.last_intervals[device_hash(name)] = {intervals.end_of(device.period.last_ms), intervals.last_hash()};
  }
  return record;
}

Status check_repeats_no_lost_import(const ImportRecord& record, const Imports& all) {
  for (const auto& [id, other] : all.records)
    if (other.lost && !other.undone && (id == record.id || share_a_period(record, other)))
      return Error{Code::exists, fmt::format("a restore has taken the import {0} from the log, but lakes and sinks may "
                                             "still have its rows; first run `edgelog import --undo {0}`",
                                             id)};
  return Ok{};
}

Result<Imports> read_imports(Cluster& cluster) {
  auto undone = TAKE(read_undone(cluster));
  Imports all{{}, std::move(undone), {}};
  SiteRegister known;
  json::Reader reader;
  const Reader::Visit visit = [&](const EventView& stored) {
    known.add(reader, stored);
    if (!stored.key().starts_with(uplink::import_key_prefix)) return true;
    const std::string id(stored.key().substr(uplink::import_key_prefix.size()));
    all.records.erase(id);
    if (const Object told = Object::parse(reader, stored.value()); told.valid()) all.records[id] = record_in(id, told);
    return true;
  };
  Follower follower(cluster, watch_topic);
  TRY(cluster.retrying([&] { return follower.read_on(visit); }));
  for (const Building& building : known.buildings()) all.sites.insert(building.name);
  for (auto& [id, record] : all.records) {
    record.undone = all.undone.contains(record.producer());
    if (!record.undone) all.sites.insert(record.site);
  }
  return all;
}

std::string record_value(const ImportRecord& record) {
  std::vector<std::string> periods;
  for (const auto& [device, period] : record.periods)
    periods.push_back(fmt::format("{},{},{}", device, period.first_ms, period.last_ms));
  std::vector<std::string> last_intervals;
  for (const auto& [device, interval] : record.last_intervals)
    last_intervals.push_back(fmt::format("{},{},{}", device, interval.end_ms, interval.hash));
  json::Builder value;
  value.integer("v", 1).text("site", record.site).text("topic", record.topic).text("topic_id", record.topic_id);
  value.integer("partition", record.partition.value()).integer("offset", record.offset).integer("round", record.round);
  value.integer("events", record.events).array("periods", periods).text("readings", record.readings);
  value.integer("imported_ms", record.imported_ms).text("zone", record.zone);
  value.boolean("total", record.makes_total).boolean("undone", record.undone);
  if (!record.meters.empty()) value.raw("meters", record.meters);
  if (!record.thermometers.empty()) value.raw("thermometers", record.thermometers);
  if (!last_intervals.empty()) value.array("last_intervals", last_intervals);
  if (record.total_ms >= 0) {
    std::vector<std::string> replaces;
    for (const Meter& one : record.replaces)
      replaces.push_back(document([&one](Document& out) { put_meter(out, one); }));
    value.integer("total_ms", record.total_ms).boolean("decided", record.is_decided).array("replaces", replaces);
  }
  return value.json();
}

Status write_record(Cluster& cluster, const ImportRecord& record) {
  TRY(ensure_table(cluster, watch_topic));
  TableWriter writer(cluster, watch_topic);
  writer.put(std::string(uplink::import_key_prefix) + record.id, record_value(record));
  return writer.flush();
}

}  // namespace edgelog::ops::importing
