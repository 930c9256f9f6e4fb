// What the commands say about detectors: their list, and the devices behind the warnings about unusable fields.
#include <fmt/core.h>

#include <set>

#include "cli/commands/call.h"
#include "cli/commands/device.h"
#include "ops/devices/device_sheet.h"
#include "ops/kafka/follower.h"

namespace edgelog::ops::cli {
namespace {

std::string detector_state_text(const DeviceRow& row, const DetectorRow& one, const Snapshot& snapshot) {
  const std::string_view name = one.detector.state_name();
  std::string state = name == "on" ? "Alarm" : label(name);
  Notice alarm{.kind = std::string(alarm_kind), .subject = one.detector.title, .site = row.site};
  alarm.alarm.key_hash = alarm_key_hash(one.key);
  const auto mutes = std::ranges::equal_range(snapshot.mutes, row.site, {}, &Mute::site);
  if (std::ranges::any_of(mutes, [&](const Mute& mute) { return mute.covers(alarm); })) state += ", muted";
  if (row.state > DeviceState::learning) state += ", " + label(row.state_name());
  return state;
}

// A missing detector shows only by its absence, so the list ends with what has none.
void tell_missing_detectors(const Registry& registry, const Snapshot& snapshot, const DeviceQuery& query,
                            const std::set<std::string>& sites_listed) {
  constexpr std::size_t named_max = 20;
  if (!query.list.text.empty()) return;
  std::vector<DeviceRule> idle = idle_rules(registry.detectors());
  std::erase_if(idle, [&](const DeviceRule& rule) {
    return !query.site.empty() && !rule.devices.starts_with(query.site + '/') && !rule.covers(query.site + "/*");
  });
  for (const DeviceRule& rule : idle)
    tell(printable(fmt::format("No event has matched the rule for {} yet: {}", rule.devices, rule.condition())));
  std::vector<std::string> bare;
  for (const auto& [site, presence] : presence_of(snapshot.agents))
    if ((query.site.empty() || site == query.site) && !sites_listed.contains(site)) bare.push_back(site);
  if (bare.empty()) return;
  const std::int64_t count = std::ssize(bare);
  bare.resize(std::min(bare.size(), named_max));
  tell(printable(fmt::format("No detector is known at {}: {}{}", plural(count, "site"), joined(bare),
                             count > std::ssize(bare) ? " and more" : "")));
}

}  // namespace

Result<DetectorTable> read_detectors(Call& call) {
  DetectorTable table;
  json::Reader reader;
  TRY(Follower(call.cluster(), devices_topic).read_on([&](const EventView& record) {
    if (record.offset % 10'000 == 0) show_progress("Reading the detectors");
    table.read(reader, record);
    return true;
  }));
  return table;
}

void print_detectors(Call& call, const Registry& registry, const Snapshot& snapshot, const DeviceQuery& query) {
  std::vector<Cells> table{{"DEVICE", "KIND", "STATE", "LAST WENT OFF", "FIELD", "RULE"}};
  DetectorSheet sheet(local_time_text, call.has("semicolons") ? ';' : ',');
  std::set<std::string> sites;
  const auto listing = list(registry, snapshot.sites, query);
  for (const DeviceListing::Entry& entry : listing->entries) {
    const DeviceRow row = row_of(registry, snapshot.sites, entry);
    sites.insert(row.site);
    if (call.has("csv")) {
      sheet.add(row);
      continue;
    }
    for (const DetectorRow& one : row.detectors) {
      const std::int64_t went_off_ms = one.detector.went_off_ms;
      table.push_back({one.key, one.detector.title, detector_state_text(row, one, snapshot),
                       went_off_ms < 0 ? "Never" : local_time_text(went_off_ms).substr(0, 16), one.detector.field,
                       one.condition.empty() ? "-" : fmt::format("{}: {}", one.devices, one.condition)});
    }
  }
  if (const std::string csv = sheet.take(); call.has("csv"))
    print_line(std::string_view(csv).substr(0, csv.size() - 1));
  else
    print_table(std::move(table));
  tell_missing_detectors(registry, snapshot, query, sites);
}

void name_unusable_devices(Call& call, std::span<Notice> notices) {
  if (std::ranges::count(notices, unusable_kind, &Notice::kind) == 0) return;
  const auto table = read_detectors(call);
  if (!table) return;  // This login may not see the names of devices.
  std::map<std::string, std::string_view> keys;
  for (const auto& [key, detectors] : table->by_key)
    for (const Detector& detector : detectors)
      if (detector.unusable) keys[warning_cause(key, detector)] = key;
  for (Notice& notice : notices) {
    if (notice.kind != unusable_kind || !keys.contains(notice.cause)) continue;
    Event event{};
    event.key = keys[notice.cause];
    notice.event = std::make_shared<const Event>(std::move(event));
  }
}

void print_unusable_fields(Call& call, const Snapshot& snapshot) {
  constexpr std::int64_t named_max = 10;
  if (snapshot.watch.unusable_devices == 0) return;
  const auto table = read_detectors(call);
  if (!table) return;
  std::int64_t count = 0;
  for (const auto& [key, detectors] : table->by_key)
    for (const Detector& detector : detectors)
      if (detector.unusable && ++count <= named_max)
        print_line(printable(fmt::format("Unusable  the field {} of {}", detector.field, key)));
  if (count > named_max)
    print_line(fmt::format("Unusable  {} more; `edgelog device list --show detectors` lists all", count - named_max));
}

}  // namespace edgelog::ops::cli
