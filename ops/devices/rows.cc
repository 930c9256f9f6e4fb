#include "ops/devices/rows.h"

#include <fmt/core.h>

#include "common/text/numbers.h"
#include "common/uplink/names.h"
#include "ops/model/document.h"
#include "ops/model/object.h"

namespace edgelog::ops {
namespace {

void put_rhythm(Document& out, const Rhythm& rhythm) {
  const auto& [newest, middle, oldest] = rhythm.longest_s;
  out.put_json("rhythm",
               fmt::format("[{},{},{},{},{},{},{},{},{},{}]", newest, middle, oldest, rhythm.week, rhythm.observed_ms,
                           rhythm.events, rhythm.outage_s, rhythm.outages, rhythm.last_gap_s, rhythm.steadiness));
}

Rhythm read_rhythm(const Object& told) {
  const auto values = told.array("rhythm", 10);
  const auto at = [&](std::size_t index) {
    return index < values.size() ? std::max(0, text::number_in<std::int32_t>(values[index].raw)) : 0;
  };
  // A row of version 0.7 counts as steady until its device shows otherwise, so a dead meter stays silent.
  const std::int32_t steadiness =
      values.size() == 8 ? Rhythm::steady_from + 1 : std::min(at(9), Rhythm::steadiness_max);
  return {{at(0), at(1), at(2)},
          at(3),
          std::min(at(4), Rhythm::lesson_ms),
          std::min(at(5), Rhythm::lesson_events),
          at(6),
          std::min(at(7), 3),
          at(8),
          steadiness};
}

std::vector<Latest> read_latest(Registry& registry, json::Reader& reader, const Object& told) {
  const auto values = told.array("latest", Device::latest_max);
  std::vector<Latest> all;
  all.reserve(values.size());
  for (const json::Value& value : values) {
    const Object place(reader, value.raw);
    const Source source{place.text("topic"),
                        PartitionIndex{text::number_in<std::int32_t>(place.value("partition").raw, unknown)}};
    const auto offset = text::number_in<std::int64_t>(place.value("offset").raw, unknown);
    if (offset < 0 || offset == INT64_MAX || source.partition.value() < 0 || !uplink::valid_event_topic(source.topic))
      continue;
    all.push_back({offset, registry.source_number(source), text::number_in<std::uint32_t>(place.value("fields").raw)});
    all.back().mark_ms = place.has("mark_ms") ? place.count("mark_ms") : mark_of_arrival(told.count("last_ms"));
  }
  return all;
}

}  // namespace

std::string device_row(const Registry& registry, std::string_view site_name, const Site& site, const Device& device) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("site", site_name);
    out.put("state", device.silent ? "silent" : device.rhythm.learning() ? "learning" : "ok");
    out.put("last_ms", device.last_ms);
    out.put("quiet_ms", site.heard_ms - device.heard_ms);
    put_rhythm(out, device.rhythm);
    if (device.battery_percent >= 0) out.put("battery_percent", device.battery_percent);
    if (device.battery_flag >= 0) out.put("battery_low", device.battery_flag > 0);
    if (device.name_bytes > 0) out.put("name_bytes", device.name_bytes);
    if (device.sender > 0) out.put("sender", device.sender);
    if (device.offline) out.put("offline", true);
    if (device.only_online) out.put("only_online", true);
    if (device.may_sleep) out.put("may_sleep", true);
    if (device.is_hub) out.put("hub", true);
    if (device.via_hub) out.put("via_hub", true);
    if (device.duty != Duty::none) out.put("duty", duty_names[static_cast<std::size_t>(device.duty)]);
    if (device.battery_ms >= 0) out.put("battery_ms", device.battery_ms);
    out.put_rows("latest", device.latest, [&](const Latest& latest) {
      const Source& source = registry.source(latest.source);
      out.put("topic", source.topic);
      out.put("partition", source.partition.value());
      out.put("offset", latest.offset);
      out.put("fields", latest.fields);
      out.put("mark_ms", latest.mark_ms);
    });
  });
}

std::string site_row(const Site& site) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("devices", site.written.devices);
    out.put("silent_devices", site.written.silent_devices);
    out.put("low_batteries", site.written.low_batteries);
    out.put("silent", site.written.silent);
    out.put("overfull", site.written.overfull);
    if (site.written.dead_hubs > 0) out.put("dead_hubs", site.written.dead_hubs);
    if (site.written.silent_with_rule > 0) out.put("silent_with_rule", site.written.silent_with_rule);
    if (site.written.has_own_rules) out.put("own_rules", true);
    out.put("last_ms", site.last_ms);
    out.put("quiet_ms", site.clock_ms - site.heard_ms);
    put_rhythm(out, site.rhythm);
  });
}

std::string interval_row(std::string_view site, std::int64_t interval_ms) {
  return document([&](Document& out) {
    out.put("v", 1);
    out.put("site", site);
    out.put("interval_ms", interval_ms);
  });
}

bool read_interval_row(Registry& registry, json::Reader& reader, const EventView& record) {
  if (!record.key().starts_with(interval_prefix)) return false;
  const std::string_view key = record.key().substr(interval_prefix.size());
  const Object told = Object::parse(reader, record.value());
  const std::string site_name = told.valid() ? told.text("site") : std::string(registry.site_of(key));
  Site* site = key.starts_with(site_name + '/') ? registry.site(site_name) : nullptr;
  if (!site) return true;
  const std::string device(key.substr(site_name.size() + 1, Registry::key_bytes_max));
  site->intervals.erase(device);
  if (told.count("interval_ms") >= 0 && site->intervals.size() < Registry::site_devices_max)
    site->intervals[device] = told.count("interval_ms");
  return true;
}

Device* read_device_row(Registry& registry, json::Reader& reader, const EventView& record) {
  if (registry.names().read(reader, record)) return nullptr;
  if (read_interval_row(registry, reader, record) || record.key().starts_with('/')) return nullptr;
  if (!record.record.value) registry.erase(record.key());
  const Object told = Object::parse(reader, record.value());
  const std::string site_name = told.text("site");
  Site* site = record.key().starts_with(site_name + '/') ? registry.site(site_name) : nullptr;
  if (!site || registry.site_of(record.key()) != site_name) return nullptr;
  Device* device = registry.device(*site, record.key().substr(site_name.size() + 1));
  if (!device) return nullptr;
  device->latest = read_latest(registry, reader, told);
  device->last_ms = told.count("last_ms");
  device->heard_ms = site->heard_ms - std::max<std::int64_t>(0, told.count("quiet_ms"));
  device->rhythm = read_rhythm(told);
  device->silent = told.value("state").text == "silent";
  device->battery_percent = static_cast<std::int8_t>(std::min<std::int64_t>(told.count("battery_percent"), 100));
  device->name_bytes =
      static_cast<std::uint16_t>(std::clamp<std::int64_t>(told.count("name_bytes"), 0, std::ssize(device->name)));
  device->sender = text::number_in<std::uint32_t>(told.value("sender").raw);
  device->offline = told.is_true("offline");
  device->only_online = told.is_true("only_online");
  device->may_sleep = told.is_true("may_sleep");
  device->is_hub = told.is_true("hub");
  device->via_hub = told.is_true("via_hub");
  const auto* const duty = std::ranges::find(duty_names, told.value("duty").text);
  device->duty = duty == std::end(duty_names) ? Duty::none : static_cast<Duty>(duty - duty_names);
  device->battery_ms = told.count("battery_ms");
  const bool flagged = told.value("battery_low").kind == json::Kind::boolean;
  device->battery_flag = static_cast<std::int8_t>(flagged ? int{told.is_true("battery_low")} : unknown);
  return device;
}

void read_site_row(Registry& registry, json::Reader& reader, const EventView& record) {
  if (!record.key().starts_with(watch_site_prefix)) return;
  const Object told = Object::parse(reader, record.value());
  Site* site = registry.site(record.key().substr(watch_site_prefix.size()));
  if (!site) return;
  site->rhythm = read_rhythm(told);
  site->last_ms = told.count("last_ms");
  site->clock_ms = site->written_ms = site->heard_ms + std::max<std::int64_t>(0, told.count("quiet_ms"));
  site->overfull = told.is_true("overfull");
  const auto count = [&](std::string_view field) { return std::max<std::int64_t>(0, told.count(field)); };
  site->written = {
      "", count("devices"), count("silent_devices"), count("low_batteries"), told.is_true("silent"), site->overfull};
  site->written.dead_hubs = count("dead_hubs");
  site->written.silent_with_rule = count("silent_with_rule");
  site->written.has_own_rules = told.is_true("own_rules");
}

}  // namespace edgelog::ops
