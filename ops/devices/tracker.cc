#include "ops/devices/tracker.h"

#include <fmt/core.h>

#include <cmath>

#include "common/base/hash.h"
#include "common/text/numbers.h"
#include "ops/devices/measurement.h"
#include "ops/devices/rows.h"
#include "ops/devices/whole_device.h"
#include "ops/model/scope.h"

namespace edgelog::ops {
namespace {

// A site's only device has no neighbour that could vouch for the site.
bool is_alone(const Site& site) { return site.devices.size() == 1; }

bool site_is_silent(const Site& site) {
  return site.devices.size() > 1 && site.rhythm.exceeded_by(site.clock_ms - site.heard_ms);
}

void mark(Site& site, Device& device, Change change) {
  device.change = std::max(device.change, change);
  site.state_changed = site.state_changed || change == Change::state;
}

void note_latest(Device& device, const Latest& latest, bool newest) {
  std::erase_if(device.latest, [&](const Latest& old) { return old.fields == latest.fields; });
  if (device.latest.size() == Device::latest_max) device.latest.erase(device.latest.begin());
  device.latest.insert(newest || device.latest.empty() ? device.latest.end() : device.latest.end() - 1, latest);
}

// Later entries override earlier ones, so an older reading adds only the fields that no newer one has.
void note_older(Device& device, const Latest& older) {
  std::vector<Latest>& all = device.latest;
  const auto same = std::ranges::find(all, older.fields, &Latest::fields);
  if (same == all.end() ? all.size() == Device::latest_max : same->mark_ms > older.mark_ms) return;
  if (same != all.end()) all.erase(same);
  all.insert(std::ranges::find_if(all, [&](const Latest& one) { return one.mark_ms > older.mark_ms; }), older);
}

void note_connection(Device& device, const std::vector<json::Field>& fields) {
  device.offline = device.only_online = device.is_hub = device.via_hub = false;
  for (const auto& [name, value] : fields) {
    if (name == "state" && value.text == "unavailable") device.offline = true;  // Home Assistant's word
    if (name == "hub") device.is_hub = value.raw == "true";
    if (name == "via") device.via_hub = device.name.ends_with("/online");
    if (name != "online" || value.kind != json::Kind::boolean) continue;
    device.offline = value.raw == "false";
    device.only_online = device.name.ends_with("/online");
  }
}

void note_battery(Device& device, const std::vector<json::Field>& fields, std::int64_t mark_ms) {
  for (const auto& [name, value] : fields) {
    if (name == "battery_low" && value.kind == json::Kind::boolean) {
      device.battery_flag = value.raw == "true" ? 1 : 0;
      device.battery_ms = mark_ms;
    }
    if (name != "battery_percent" || value.kind != json::Kind::number) continue;
    if (const auto percent = text::number_in<double>(value.raw, unknown); percent >= 0 && percent <= 100) {
      device.battery_percent = static_cast<std::int8_t>(std::lround(percent));
      device.battery_ms = mark_ms;
    }
  }
}

// After a restart, events since the last saved place come again. The time tells them from those of a replaced topic.
bool was_counted(const Device& device, const EventView& event, std::uint32_t source) {
  const auto covers = [&](const Latest& latest) { return latest.source == source && latest.offset >= event.offset; };
  return event.time_ms <= device.last_ms && std::ranges::any_of(device.latest, covers);
}

// Whether another key of the same device says that it is offline. The keys of one device share its first level.
bool revives(const Site& site, const Device& key) {
  const std::string_view level = std::string_view(key.name).substr(0, key.name.find('/'));
  auto other = std::ranges::partition_point(site.devices, [&](const Device& one) { return one.name < level; });
  for (; other != site.devices.end() && other->name.starts_with(level); ++other)
    if (other->offline && &*other != &key && other->heard_ms >= key.written_ms) return true;
  return false;
}

// A restart forgets the quiet time since the last row, so a row is renewed before that amounts to much.
bool worth_renewing(std::int64_t unwritten_ms, const Rhythm& rhythm) {
  return unwritten_ms > std::max<std::int64_t>(3'600'000, rhythm.limit_ms() / 8);
}

void update_key_state(Site& site, Device& key, std::int64_t interval_ms) {
  const std::int64_t limit_ms = quiet_limit_ms(key, interval_ms);
  const bool silent = limit_ms >= 0 && (is_alone(site) ? site.clock_ms : site.heard_ms) - key.heard_ms > limit_ms;
  if (key.silent != silent) mark(site, key, Change::state);
  key.silent = silent;
  if (limit_ms >= 0 && !silent && worth_renewing(site.heard_ms - key.written_ms, key.rhythm))
    mark(site, key, Change::figures);
}

void update_duties(const std::string& name, Site& site, const Duties& duties) {
  for_each_device(site, [&](const WholeDevice& device) {
    const Duty duty = std::max(duties.of(name, device), is_alone(site) ? Duty::only_device : Duty::none);
    for (const Device* key : device.keys) {
      Device& own = site.devices[static_cast<std::size_t>(key - site.devices.data())];
      if (std::exchange(own.duty, duty) != duty) mark(site, own, Change::state);
    }
  });
}

// Version 0.10 listed each channel as a device. One that got a name or an interval then stays a device, and keeps them.
bool has_own_settings(const DeviceNames::OfSite& names, const Site& site, const Device& key, std::string_view topic) {
  return key.name_bytes == 0 && is_named_like_channel(key.name, topic) &&
         (names.contains(key.name) || site.intervals.contains(key.name));
}

// Zigbee2MQTT's bridge tells of each device that joins or leaves under a key of its own, which is no further device.
bool is_news_of_bridge(std::string_view name, const EventView& event) {
  return name.starts_with("bridge/0x") && event.value().starts_with(R"({"event":"device_)");
}

SiteDevices update_site(Site& site) {
  SiteDevices counts{.overfull = site.overfull};
  bool expects_events = false;
  for_each_device(site, [&](const WholeDevice& device) {
    for (const Device* key : device.keys)
      update_key_state(site, site.devices[static_cast<std::size_t>(key - site.devices.data())], device.interval_ms);
    ++counts.devices;
    if (device.silent() || device.offline()) {
      ++counts.silent_devices;
      const Duty duty = device.keys.front()->duty;
      if (duty == Duty::rule || duty == Duty::door_rule) ++counts.silent_with_rule;
    }
    counts.low_batteries += device.low_battery() ? 1 : 0;
    expects_events = expects_events || (device.interval_ms != Site::exempt && !device.newest().only_online);
  });
  counts.dead_hubs = std::ranges::count_if(site.devices, [](const Device& key) { return key.is_hub && key.offline; });
  counts.silent = expects_events && site_is_silent(site);
  return counts;
}

}  // namespace

std::int64_t Tracker::gap_before(const EventView& event, std::int64_t last_ms, std::int64_t counted_ms) const {
  if (last_ms < 0) return 0;
  return event.time_ms < since_ms_ ? event.time_ms - last_ms : counted_ms;
}

// The hole of a silent site does not count against its devices, and widens its own limit at most threefold.
void Tracker::hear(Site& site, const EventView& event) const {
  const bool was_silent = site_is_silent(site);
  const std::int64_t gap_ms = gap_before(event, site.last_ms, site.clock_ms - site.heard_ms);
  site.rhythm.add(was_silent ? site.rhythm.limit_ms() : gap_ms, event.time_ms);
  if (was_silent) site.clock_ms = site.written_ms = site.heard_ms;
  // Nobody saw whether the site was away in the past, so a longer hole passes for an outage.
  constexpr std::int64_t old_hole_ms_max = 2 * 3'600'000;
  if (event.time_ms < since_ms_ && gap_ms <= old_hole_ms_max)
    site.clock_ms = std::max(site.clock_ms, site.heard_ms + gap_ms);
  site.heard_ms = site.clock_ms;
  site.last_ms = event.time_ms < since_ms_ ? std::max(site.last_ms, event.time_ms) : event.time_ms;
}

std::uint32_t Tracker::read_fields(const EventView& event, std::string_view topic, Device& device) {
  fields_.clear();
  reader_.clear(event.value().size(), 1);
  if (!reader_.read(event.value(), fields_)) fields_.clear();
  std::uint64_t hash = fnv1a(topic);
  const bool stands_alone = device.name_bytes == device.name.size();
  if (const std::size_t bytes = device_name_bytes(device.name, topic, fields_); bytes > 0 && !stands_alone)
    device.name_bytes = static_cast<std::uint16_t>(bytes);
  device.may_sleep = topic == "shelly";
  for (const json::Field& field : fields_) hash += fnv1a(field.name);  // in any order
  return static_cast<std::uint32_t>(hash ^ (hash >> 32));
}

bool Tracker::is_older(const EventView& event, const ReadingTime& time, const Device& device) {
  if (!time.is_own || device.latest.empty()) return false;
  const auto known = doubts_.find(event.key());
  ClockDoubt doubt = known == doubts_.end() ? ClockDoubt{} : known->second;
  const bool older =
      doubt.classify(time, std::ranges::max(device.latest, {}, &Latest::mark_ms).mark_ms) == ClockDoubt::Recency::older;
  if (known != doubts_.end()) doubts_.erase(known);
  if (doubts_.size() >= Registry::devices_max) doubts_.clear();
  if (older) doubts_.emplace(event.key(), doubt);
  return older;
}

void Tracker::take_values(const EventView& event, std::uint32_t source, bool arrived_last, Device& device) {
  const ReadingTime time = reading_time_of(event, event.time_ms);
  const Latest latest{event.offset, source, read_fields(event, registry_.source(source).topic, device), time.mark_ms()};
  // What a sensor measures keeps changing, so it counts as steady however uneven its gaps are.
  if (is_measurement(device.name, fields_)) device.rhythm.steadiness = Rhythm::steadiness_max;
  if (is_older(event, time, device)) {
    if (device.battery_ms >= 0 && latest.mark_ms >= device.battery_ms) note_battery(device, fields_, latest.mark_ms);
    return note_older(device, latest);
  }
  note_connection(device, fields_);
  note_battery(device, fields_, latest.mark_ms);
  note_latest(device, latest, arrived_last);
  if (!arrived_last) return;
  // Its clock may have been set back.
  for (Latest& earlier : device.latest) earlier.mark_ms = std::min(earlier.mark_ms, time.at_ms);
}

void Tracker::add(const EventView& event, std::uint32_t source) {
  if (!event.from_agent || !event.record.value || event.time_ms < 0) return;
  const std::string_view site_name = registry_.site_of(event.key());
  Site* site = registry_.site(site_name);
  if (!site || is_news_of_bridge(event.key().substr(site_name.size() + 1), event)) return;
  Device* device = registry_.device(*site, event.key().substr(site_name.size() + 1));
  if (device && was_counted(*device, event, source)) return;
  hear(*site, event);
  site->overfull = site->overfull || !device;
  if (!device) return;

  const auto state = [&] {
    return std::tuple(device->latest.empty(), bool{device->silent}, bool{device->offline}, device->low_battery(),
                      device->sender, device->name_bytes);
  };
  const auto before = state();
  if (has_own_settings(registry_.names().of_site(site_name), *site, *device, registry_.source(source).topic))
    device->name_bytes = static_cast<std::uint16_t>(device->name.size());
  // Partitions are read in turn, so this event may be older than one of another topic.
  const bool newest =
      device->latest.empty() || device->latest.back().source == source || event.time_ms >= device->last_ms;
  device->rhythm.add(gap_before(event, device->last_ms, site->clock_ms - device->heard_ms), event.time_ms);
  take_values(event, source, newest, *device);
  if (newest) device->last_ms = event.time_ms;
  device->heard_ms = site->clock_ms;
  device->silent = false;
  device->sender = is_agent_producer_id(event.producer) ? static_cast<std::uint32_t>(sender_of(event.producer)) : 0;
  // Its rows must show at once that a device which was called offline has spoken again.
  const bool news = state() != before || (site->written.silent_devices > 0 && revives(*site, *device));
  mark(*site, *device, news ? Change::state : Change::figures);
}

void Tracker::learn_sites(const Presences& presences) {
  for (const auto& [name, presence] : presences)
    if (name.find('/') != std::string::npos) registry_.site(name);
}

void Tracker::pass(std::int64_t elapsed_ms, const Presences& presences, std::int64_t now_ms) {
  for (auto& [name, site] : registry_.sites()) {
    const auto found = presences.find(name);
    const bool present = found != presences.end() && found->second.present;
    if (present && site.present) site.clock_ms += elapsed_ms;
    // A dead link is noticed late. The site may have been away since its last heartbeat.
    if (!present && site.present && found != presences.end())
      site.clock_ms = std::clamp(site.clock_ms - (now_ms - found->second.seen_ms), site.heard_ms, site.clock_ms);
    site.present = present;
  }
}

void Tracker::update_states(const Write& write_site) {
  for (auto& [name, site] : registry_.sites()) {
    if (registry_.size() < Registry::devices_max && site.devices.size() < Registry::site_devices_max)
      site.overfull = false;
    if (std::exchange(site.duties_outdated, false)) update_duties(name, site, duties_);
    SiteDevices counts = update_site(site);
    counts.has_own_rules = counts.devices > 0 && duties_.has_rules_for(name);
    const bool renew = counts.devices > 0 && worth_renewing(site.clock_ms - site.written_ms, site.rhythm);
    if (counts == site.written && !renew) continue;
    site.written = counts;
    site.written_ms = site.clock_ms;
    write_site(std::string(watch_site_prefix) + name,
               counts == SiteDevices{} ? std::nullopt : std::optional(site_row(site)));
  }
}

void Tracker::write_device(const std::string& site_name, const Site& site, Device& device, const Write& write) const {
  write(fmt::format("{}/{}", site_name, device.name), device_row(registry_, site_name, site, device));
  device.change = Change::none;
  device.written_ms = site.heard_ms;
}

void Tracker::write_states(std::int64_t budget, const Write& write) {
  for (auto& [name, site] : registry_.sites()) {
    if (!site.state_changed) continue;
    for (Device& device : site.devices) {
      if (device.change != Change::state) continue;
      if (budget-- <= 0) return;
      write_device(name, site, device, write);
    }
    site.state_changed = false;
  }
}

bool Tracker::sweep(std::int64_t budget, const Write& write) {
  for (auto at = registry_.sites().lower_bound(swept_site_); at != registry_.sites().end(); ++at) {
    for (Device& device : at->second.devices) {
      if (device.change == Change::none || (at->first == swept_site_ && device.name < swept_device_)) continue;
      if (budget-- <= 0) {
        swept_site_ = at->first;
        swept_device_ = device.name;
        return false;
      }
      write_device(at->first, at->second, device, write);
    }
  }
  swept_site_.clear();
  swept_device_.clear();
  return true;
}

}  // namespace edgelog::ops
