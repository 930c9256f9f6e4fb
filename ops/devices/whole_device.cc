#include "ops/devices/whole_device.h"

#include <algorithm>
#include <set>

namespace edgelog::ops {
namespace {

constexpr std::size_t no_slash = std::string_view::npos;

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

// ChirpStack's keys begin with an EUI, those of The Things Stack with an application and a device.
std::size_t lorawan_name_bytes(std::string_view key) {
  const std::size_t first = key.find('/'), second = key.find('/', first + 1);
  const bool eui = first == 16 && key.find_first_not_of("0123456789abcdefABCDEF") == first;
  return eui || second == no_slash ? first : second;
}

// Shelly numbers its components, as in "ID/switch:0".
bool is_component(std::string_view level) {
  const std::size_t colon = level.find(':');
  return colon != no_slash && colon + 1 < level.size() && level.find_first_not_of("0123456789", colon + 1) == no_slash;
}

bool is_phase(std::string_view level) { return is_one_of(level, {"l1", "l2", "l3", "phase_a", "phase_b", "phase_c"}); }

// As in edge-agent/mappings/zigbee2mqtt.toml.
bool is_alarm_channel(std::string_view level) {
  return level == "alarm_2" || level.ends_with("_alarm_1") || level.ends_with("_alarm_2") ||
         is_one_of(level, {"active_water_leak", "water_leak_both_zones"}) || level.starts_with("water_leak_zone_") ||
         level.starts_with("water_leak_wire_") || level.contains("_leak_detect_");
}

// Somebody may have named a whole device like a channel. Only a device has a radio and a battery.
bool is_field_of_device(const json::Field& field) {
  return is_one_of(field.name, {"link_quality", "rssi_dbm", "battery_percent", "battery_low"});
}

// The longest of the names that is the key or its beginning; otherwise the key.
std::string_view device_of_key(std::string_view key, const std::set<std::string_view>& names) {
  for (std::size_t end = key.size(); end != no_slash && end > 0; end = key.rfind('/', end - 1))
    if (names.contains(key.substr(0, end))) return key.substr(0, end);
  return key;
}

std::int64_t interval_of(const Site& site, std::string_view device) {
  if (site.intervals.empty()) return unknown;
  const auto found = site.intervals.find(device);
  return found == site.intervals.end() ? unknown : found->second;
}

bool sends_often(const Device& key) {
  constexpr std::int64_t limit_ms_max = 6 * 3'600'000;
  return !key.only_online && !key.rhythm.learning() && key.rhythm.limit_ms() <= limit_ms_max;
}

// A sensor's last word may be on a key that is not judged, such as its battery's.
bool speaks_for_device(const Device& key, const Device& newest) {
  if (sends_often(key)) return true;
  return quiet_limit_ms(newest, unknown) < 0 && quiet_limit_ms(key, unknown) >= newest.last_ms - key.last_ms &&
         !key.only_online;
}

}  // namespace

std::size_t device_name_bytes(std::string_view key, std::string_view topic, std::span<const json::Field> fields) {
  const std::size_t first = key.find('/'), last = key.rfind('/');
  if (first == no_slash) return 0;
  const std::string_view second_level = key.substr(first + 1, key.find('/', first + 1) - first - 1);
  if (is_one_of(topic, {"tasmota", "shelly", "esphome", "nuki", "homeassistant"}) || is_component(second_level))
    return first;
  if (is_one_of(topic, {"lorawan", "lorawan-network"})) return lorawan_name_bytes(key);
  for (const std::string_view mark : {"/metric/", "/alias/", "/history/", "/history-alias/"})
    if (topic == "sparkplug" && key.find(mark) != no_slash) return key.find(mark);
  const std::string_view end = key.substr(last + 1);
  if (is_named_like_channel(key, topic)) return std::ranges::any_of(fields, is_field_of_device) ? key.size() : last;
  const std::string_view field = topic == "doors" && is_one_of(end, {"access", "button", "alarm"}) ? "event" : end;
  return std::ranges::find(fields, field, &json::Field::name) == fields.end() ? 0 : last;
}

bool is_named_like_channel(std::string_view key, std::string_view topic) {
  const std::size_t last = key.rfind('/');
  if (last == no_slash) return false;
  return topic == "energy" ? is_phase(key.substr(last + 1))
                           : topic == "zigbee" && is_alarm_channel(key.substr(last + 1));
}

std::int64_t quiet_limit_ms(const Device& key, std::int64_t interval_ms) {
  if (interval_ms == Site::exempt || key.only_online) return unknown;
  if (interval_ms > 0) return 3 * interval_ms;
  if (key.rhythm.is_regular()) return key.rhythm.limit_ms();
  constexpr std::int64_t long_weekend_ms = 5 * 86'400'000LL;
  if (key.duty == Duty::door_rule) return std::max(key.rhythm.limit_ms(), long_weekend_ms);
  return key.duty == Duty::none ? unknown : key.rhythm.limit_ms();
}

// A list asks these questions of a million devices, and most of them have one key.
const Device& WholeDevice::newest() const {
  if (keys.size() == 1) return *keys.front();
  return **std::ranges::max_element(keys, {},
                                    [](const Device* key) { return std::pair(!key->only_online, key->last_ms); });
}

bool WholeDevice::offline() const {
  if (keys.size() == 1 && !keys.front()->offline) return false;
  const Device& last =
      **std::ranges::max_element(keys, {}, [](const Device* key) { return std::pair(key->last_ms, key->offline); });
  if (!last.offline || interval_ms == Site::exempt) return false;
  // A Shelly on batteries drops its connection whenever it sleeps, so only its rhythm can tell.
  return !(last.may_sleep && (battery_percent() >= 0 || interval_ms > 0));
}

bool WholeDevice::silent() const {
  if (interval_ms == Site::exempt) return false;
  if (keys.size() == 1) return keys.front()->silent;
  const Device& last = newest();
  const auto is_missed = [&](const Device* key) { return key->silent && speaks_for_device(*key, last); };
  return last.silent || (interval_ms < 0 && std::ranges::any_of(keys, is_missed));
}

bool WholeDevice::low_battery() const {
  return keys.size() == 1 ? keys.front()->low_battery() : std::ranges::any_of(keys, &Device::low_battery);
}

std::int8_t WholeDevice::battery_percent() const {
  std::int8_t lowest = unknown;
  for (const Device* key : keys)
    if (key->battery_percent >= 0 && (lowest < 0 || key->battery_percent < lowest)) lowest = key->battery_percent;
  return lowest;
}

std::int64_t WholeDevice::limit_ms() const {
  const Device& last = newest();
  std::int64_t limit = quiet_limit_ms(last, interval_ms);
  for (const Device* key : keys)
    if (interval_ms < 0 && speaks_for_device(*key, last))
      limit = std::min(limit < 0 ? INT64_MAX : limit, key->rhythm.limit_ms());
  return limit;
}

void for_each_device(const Site& site, const std::function<void(const WholeDevice&)>& visit) {
  std::set<std::string_view> names;
  for (const Device& key : site.devices)
    if (key.name_bytes > 0) names.insert(std::string_view(key.name).substr(0, key.name_bytes));
  if (names.empty()) {
    for (const Device& key : site.devices) {
      const Device* const only = &key;
      visit({key.name, {&only, 1}, interval_of(site, key.name)});
    }
    return;
  }
  std::vector<std::pair<std::string_view, const Device*>> named;
  named.reserve(site.devices.size());
  for (const Device& key : site.devices) {
    const std::string_view name = key.name;
    named.emplace_back(key.name_bytes > 0 ? name.substr(0, key.name_bytes) : device_of_key(name, names), &key);
  }
  if (!std::ranges::is_sorted(named)) std::ranges::sort(named);
  std::vector<const Device*> keys;
  for (std::size_t i = 0; i < named.size(); keys.clear()) {
    const std::string_view name = named[i].first;
    for (; i < named.size() && named[i].first == name; ++i) keys.push_back(named[i].second);
    visit({name, keys, interval_of(site, name)});
  }
}

}  // namespace edgelog::ops
