#include "ops/devices/digest.h"

#include <fmt/core.h>

#include "common/base/hash.h"
#include "ops/devices/whole_device.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

// What the lines about one site's devices share.
struct DigestSite {
  const DeviceNames& names;
  const std::string& name;
  const fleet::Labels& labels;
};

// "Thermostat, Kitchen (ams/0x15) in Sports hall"
std::string digest_name(const DigestSite& site, std::string_view device) {
  const std::string key = fmt::format("{}/{}", site.name, device), given = site.names.text_for(site.name, key);
  const auto building = site.labels.find("name");
  return (given.empty() ? key : fmt::format("{} ({})", given, key)) +
         (building == site.labels.end() || building->second.empty() ? "" : " in " + building->second);
}

void add_silent(Digest& digest, const DigestSite& site, const WholeDevice& device, std::int64_t now_ms) {
  constexpr std::uint64_t hash_modulus = 1'000'000'007;
  if (device.interval_ms > 0)
    digest.overdue += 1 + static_cast<std::int64_t>(fnv1a(device.name, fnv1a(site.name)) % hash_modulus);
  if (++digest.silent > std::int64_t{Digest::names_max}) return;
  const Device* missed = &device.newest();
  for (const Device* key : device.keys)
    if (!missed->silent && key->silent) missed = key;
  digest.silent_lines.push_back(fmt::format(
      "{}: {}last event {} ago", digest_name(site, device.offline() ? device.name : std::string_view(missed->name)),
      device.offline() ? "offline, " : "", duration_text(std::max<std::int64_t>(0, now_ms - missed->last_ms))));
}

void add_low_battery(Digest& digest, const DigestSite& site, const WholeDevice& device) {
  if (++digest.low_batteries > std::int64_t{Digest::names_max}) return;
  const int percent = device.battery_percent();
  digest.battery_lines.push_back(
      fmt::format("{}: {}", digest_name(site, device.name), percent < 0 ? "low" : fmt::format("{} %", percent)));
}

// By the site's last event, so that the days of an outage do not count while it lasts.
bool is_long_quiet(const Site& site, const Device& key) {
  return key.last_ms >= 0 && !key.only_online && site.last_ms - key.last_ms >= Rhythm::limit_ms_max;
}

void add_if_unheard(Digest& digest, const DigestSite& named, const Site& site, const WholeDevice& device) {
  const Device& newest = device.newest();
  if (!is_long_quiet(site, newest) || device.interval_ms == Site::exempt || device.limit_ms() >= 0) return;
  digest.unheard.push_back({named.name,
                            fmt::format("{}: last event {} ago", digest_name(named, device.name),
                                        duration_text(site.last_ms - newest.last_ms)),
                            newest.last_ms});
}

bool may_be_in_digest(const Site& site) {
  return site.written.silent_devices + site.written.low_batteries > 0 ||
         std::ranges::any_of(site.devices, [&](const Device& key) { return is_long_quiet(site, key); });
}

}  // namespace

Digest digest_of(const Registry& registry, const std::function<bool(const std::string&)>& wanted, std::int64_t now_ms,
                 const Presences& sites) {
  Digest digest;
  for (const auto& entry : registry.sites()) {
    const Site& site = entry.second;
    if (!may_be_in_digest(site) || !wanted(entry.first)) continue;
    const DigestSite named{registry.names(), entry.first, labels_of(sites, entry.first)};
    for_each_device(site, [&](const WholeDevice& device) {
      // A dead hub is one fault of its site.
      const auto blames_hub = [](const Device* key) { return key->offline && (key->is_hub || key->via_hub); };
      const bool is_explained =
          site.written.silent || (site.written.dead_hubs > 0 && std::ranges::any_of(device.keys, blames_hub));
      if (device.low_battery()) add_low_battery(digest, named, device);
      if (!site.present || is_explained) return;
      if (device.offline() || device.silent()) return add_silent(digest, named, device, now_ms);
      add_if_unheard(digest, named, site, device);
    });
  }
  return digest;
}

}  // namespace edgelog::ops
