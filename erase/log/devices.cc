#include "erase/log/devices.h"

#include <algorithm>

#include "common/text/strings.h"
#include "erase/match/eraser.h"
#include "erase/request/followed_field.h"
#include "erase/request/versions.h"
#include "lake/rows/fixed_columns.h"
#include "lake/rows/row_maker.h"
#include "ops/devices/rows.h"
#include "ops/kafka/follower.h"
#include "ops/kafka/table_writer.h"

namespace edgelog::ops::erasing {
namespace {

// Judges a key as if it were an event without fields.
class KeyJudge {
 public:
  explicit KeyJudge(const std::vector<lake::Request>& requests) {
    std::map<std::string, std::vector<lake::Erasure>> by_topic;
    std::vector<lake::Erasure> at_any_time;
    for (lake::Request request : requests) {
      if (!names_only_keys(request)) continue;
      if (!request.from) by_topic[request.topic].push_back({request, {.arrived_by = request.made}});
      request.from = request.to = std::nullopt;
      at_any_time.push_back({request, {.all_rows = true}});
    }
    for (auto& [topic, erasures] : by_topic) by_topic_.try_emplace(topic, std::move(erasures));
    any_.emplace(std::move(at_any_time));
  }

  bool is_named(const std::string& key) { return any_ && names(*any_, key, 0); }
  bool is_erased(const std::string& key, const Device& device, const Registry& registry) {
    return !device.latest.empty() && std::ranges::all_of(device.latest, [&](const Latest& latest) {
      const auto found = by_topic_.find(registry.source(latest.source).topic);
      return found != by_topic_.end() && names(found->second, key, device.last_ms);
    });
  }

 private:
  bool names(lake::Eraser& eraser, const std::string& key, std::int64_t at_ms) {
    lake::Rows rows;
    maker_.add({.at_ms = at_ms, .key = key, .value = "{}"}, schema_, rows);
    return eraser.find(schema_.columns(), rows)[0] == lake::Eraser::Match::named;
  }

  std::map<std::string, lake::Eraser> by_topic_;
  std::optional<lake::Eraser> any_;
  lake::Schema schema_{lake::fixed_columns(), {}};
  lake::RowMaker maker_;
};

bool has_key_of(const std::set<std::string>& keys, const std::string& device) {
  const auto below = keys.lower_bound(device + '/');
  return keys.contains(device) || (below != keys.end() && below->starts_with(device + '/'));
}

// A name belongs to a whole device, so it goes with the last of that device's keys.
std::vector<std::string> orphaned(const std::set<std::string>& settings, const std::set<std::string>& erased,
                                  const std::set<std::string>& remaining) {
  std::vector<std::string> keys;
  for (const std::string& key : settings) {
    const std::string device = key.substr(key.find('/', 1) + 1);
    if (has_key_of(erased, device) && !has_key_of(remaining, device)) keys.push_back(key);
  }
  return keys;
}

Status read_device_list(Cluster& cluster, Registry& registry, std::set<std::string>& settings) {
  json::Reader reader;
  return Follower(cluster, devices_topic).read_on([&](const EventView& record) {
    if (!record.key().starts_with('/')) read_device_row(registry, reader, record);
    if (!record.key().starts_with(name_prefix) && !record.key().starts_with(interval_prefix)) return true;
    settings.erase(std::string(record.key()));
    if (record.record.value) settings.emplace(record.key());
    return true;
  });
}

}  // namespace

bool names_only_keys(const lake::Request& request) {
  return request.version == lake::everywhere_version && !request.replaced &&
         std::ranges::all_of(request.conditions, lake::is_met_in_key);
}

Result<ErasedDevices> find_erased_devices(Cluster& cluster, const std::vector<lake::Request>& requests) {
  ErasedDevices found;
  if (std::ranges::none_of(requests, names_only_keys)) return found;
  Registry registry;
  std::set<std::string> settings, erased, remaining;
  TRY(read_device_list(cluster, registry, settings));
  KeyJudge judge(requests);
  for (const auto& [site_name, site] : registry.sites())
    for (const Device& device : site.devices) {
      const std::string key = site_name + '/' + device.name;
      const bool is_named = judge.is_named(key), is_erased = is_named && judge.is_erased(key, device, registry);
      (is_erased ? erased : remaining).insert(key);
      if (is_named && !is_erased) found.kept.push_back(key);
    }
  found.keys.assign(erased.begin(), erased.end());
  found.settings = orphaned(settings, erased, remaining);
  return found;
}

// The settings go first, since only a listed device shows which they are.
Status forget_devices(Cluster& cluster, const ErasedDevices& devices) {
  if (devices.keys.empty()) return Ok{};
  TableWriter writer(cluster, devices_topic);
  for (const auto* keys : {&devices.settings, &devices.keys})
    for (const std::string& key : *keys) writer.put(key, std::nullopt);
  return writer.flush();
}

}  // namespace edgelog::ops::erasing
