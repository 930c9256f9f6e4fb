#include "cli/devices/tracker.h"

#include <fmt/core.h>

#include <cmath>

#include "cli/devices/rows.h"
#include "cli/model/format.h"
#include "common/base/hash.h"
#include "common/text/numbers.h"

namespace edgelog::cli {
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

// After a restart, events since the last saved place come again. The time tells them from those of a replaced topic.
bool was_counted(const Device& device, const EventView& event, std::uint32_t source) {
  const auto covers = [&](const Latest& latest) { return latest.source == source && latest.offset >= event.offset; };
  return event.time_ms <= device.last_ms && std::ranges::any_of(device.latest, covers);
}

// A restart forgets the quiet time since the last row, so a row is renewed before that amounts to much.
bool worth_renewing(std::int64_t unwritten_ms, const Rhythm& rhythm) {
  return unwritten_ms > std::max<std::int64_t>(3'600'000, rhythm.limit_ms() / 8);
}

void update_device_state(Site& site, Device& device) {
  const bool silent = device.rhythm.exceeded_by((is_alone(site) ? site.clock_ms : site.heard_ms) - device.heard_ms);
  if (std::exchange(device.silent, silent) != silent) mark(site, device, Change::state);
  if (!silent && worth_renewing(site.heard_ms - device.written_ms, device.rhythm)) mark(site, device, Change::figures);
}

void add_to_digest(Digest& digest, const std::string& site, const Device& device, bool judged, std::int64_t now_ms) {
  if (device.silent && judged && ++digest.silent <= std::int64_t{Digest::names_max})
    digest.silent_lines.push_back(fmt::format("{}/{}: last event {} ago", site, device.name,
                                              duration_text(std::max<std::int64_t>(0, now_ms - device.last_ms))));
  if (device.low_battery() && ++digest.low_batteries <= std::int64_t{Digest::names_max})
    digest.battery_lines.push_back(
        fmt::format("{}/{}: {}", site, device.name,
                    device.battery_percent < 0 ? "low" : fmt::format("{} %", device.battery_percent)));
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
  for (const auto& [name, value] : fields_) {
    hash += fnv1a(name);  // in any order
    if (name == "battery_low" && value.kind == json::Kind::boolean) device.battery_flag = value.raw == "true" ? 1 : 0;
    if (name != "battery_percent" || value.kind != json::Kind::number) continue;
    if (const auto percent = text::number_in<double>(value.raw, unknown); percent >= 0 && percent <= 100)
      device.battery_percent = static_cast<std::int8_t>(std::lround(percent));
  }
  return static_cast<std::uint32_t>(hash ^ (hash >> 32));
}

void Tracker::add(const EventView& event, std::uint32_t source) {
  if (!event.from_agent || !event.record.value || event.time_ms < 0) return;
  const std::string_view site_name = registry_.site_of(event.key());
  Site* site = registry_.site(site_name);
  if (!site) return;
  Device* device = registry_.device(*site, event.key().substr(site_name.size() + 1));
  if (device && was_counted(*device, event, source)) return;
  hear(*site, event);
  site->overfull = site->overfull || !device;
  if (!device) return;

  const auto state = [&] { return std::tuple(device->latest.empty(), device->silent, device->low_battery()); };
  const auto before = state();
  // Partitions are read in turn, so this event may be older than one of another topic.
  const bool newest =
      device->latest.empty() || device->latest.back().source == source || event.time_ms >= device->last_ms;
  device->rhythm.add(gap_before(event, device->last_ms, site->clock_ms - device->heard_ms), event.time_ms);
  note_latest(*device, {event.offset, source, read_fields(event, registry_.source(source).topic, *device)}, newest);
  if (newest) device->last_ms = event.time_ms;
  device->heard_ms = site->clock_ms;
  device->silent = false;
  mark(*site, *device, state() == before ? Change::figures : Change::state);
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

Digest Tracker::update_states(const Write& write_site, std::int64_t now_ms) {
  Digest digest;
  for (auto& [name, site] : registry_.sites()) {
    if (registry_.size() < Registry::devices_max && site.devices.size() < Registry::site_devices_max)
      site.overfull = false;
    SiteDevices counts{.devices = std::ssize(site.devices), .silent = site_is_silent(site), .overfull = site.overfull};
    for (Device& device : site.devices) {
      update_device_state(site, device);
      counts.silent_devices += device.silent ? 1 : 0;
      counts.low_batteries += device.low_battery() ? 1 : 0;
      add_to_digest(digest, name, device, site.present && !counts.silent, now_ms);
    }
    const bool renew = counts.devices > 0 && worth_renewing(site.clock_ms - site.written_ms, site.rhythm);
    if (counts == site.written && !renew) continue;
    site.written = counts;
    site.written_ms = site.clock_ms;
    write_site(std::string(watch_site_prefix) + name,
               counts == SiteDevices{} ? std::nullopt : std::optional(site_row(site)));
  }
  return digest;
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

}  // namespace edgelog::cli
