// The parts of the API that list devices. They need the right to read events: a device's name may be a person's.
#include <fmt/core.h>

#include "console/mutes.h"
#include "console/routes.h"
#include "ops/devices/device_sheet.h"
#include "ops/devices/temperatures.h"
#include "ops/kafka/readings.h"
#include "ops/model/format.h"

namespace edgelog::ops::console {
namespace {

Result<DevicePage> page_of_devices(Visit& visit, std::int64_t begin, std::int64_t end) {
  const auto given = [&](std::string_view name) { return std::string(visit.request.parameter(name)); };
  const DeviceQuery query{{given("show"), given("text"), given("sort")},
                          given("site"),
                          static_cast<std::size_t>(end),
                          given("key"),
                          visit.view(),
                          &visit.snapshot.alarms};
  visit.note_site(query.key.empty() ? query.site : query.key);
  return visit.console.devices.page(visit.snapshot.sites, query, static_cast<std::size_t>(begin));
}

std::string list_problem(const DevicePage& page, const Snapshot& snapshot) {
  if (!page.problem.empty() || !snapshot.watch.stopped(snapshot.at_ms)) return page.problem;
  return fmt::format("This list is {} old, because edgelog watch has stopped.",
                     duration_text(snapshot.at_ms - snapshot.watch.written_ms));
}

Status fetch_values(Visit& visit, std::vector<DeviceRow>& rows, Duration time_max) {
  if (rows.empty()) return Ok{};
  bool connected = false;
  Status status = visit.with_cluster("", [&](Cluster& log) {
    connected = true;
    return fetch_readings(log, rows, io::boottime_now() + time_max);
  });
  if (!connected)
    for (DeviceRow& row : rows) row.readings_unreadable = true;
  for (const DeviceRow& row : rows)
    for (const Reading& reading : row.readings) visit.topics_read.insert(reading.topic);
  visit.console.devices.read([&rows](const Registry& all) {
    for (DeviceRow& row : rows) try_limits(all.detectors().rules, row);
  });
  visit.entry.fields = "latest values";
  return status;
}

std::vector<DeviceRule> operators_rules_for(const Visit& visit, const DeviceRow& device) {
  std::vector<DeviceRule> rules;
  std::set<std::int64_t> ids;
  visit.console.devices.read([&](const Registry& all) {
    for (std::size_t i = 0; i < device.keys.size(); ++i)
      for (const Rules::Entry* entry : all.detectors().rules.matching(device.keys[i], device.sources[i].topic))
        if (!entry->rule.of_caretaker() && ids.insert(entry->id).second) rules.push_back(entry->rule);
  });
  // A pattern also covers devices that lack its field.
  std::erase_if(rules, [&](const DeviceRule& rule) {
    const auto is_read = [&](const Reading& one) {
      return rule.is_for_doors() ? rule.can_follow(one.as_field()) : rule.field_in(one.key) == one.field;
    };
    return rule.devices != device.key() && std::ranges::none_of(device.readings, is_read) &&
           std::ranges::count(device.detectors, rule.condition(), &DetectorRow::condition) == 0;
  });
  return rules;
}

// It leaves out the rule's pattern, which may name other sites.
void put_limit(Document& out, const DeviceRule& rule) {
  out.put("condition", rule.condition());
  out.put("by", rule.by);
  out.put("field", rule.field);
  out.put("test", rule.test_name());
  out.put("limit", rule.limit);
  out.put("for_ms", rule.for_ms);
  out.put("zone", rule.zone);
}

// What the forms and the chart on a device's page need.
void put_device_settings(Document& out, const Visit& visit, const DeviceRow& device) {
  out.put_rows("limits", visit.limits_of(device), [&](DeviceRule rule) {
    out.put("id", rule_key(rule));
    // It was set while this channel was listed as a device.
    if (rule.devices != device.key() && !rule.is_for_doors())
      rule.field.insert(0, rule.devices.substr(device.key().size() + 1) + '/');
    put_limit(out, rule);
  });
  out.put_rows("operator_limits", operators_rules_for(visit, device),
               [&](const DeviceRule& rule) { put_limit(out, rule); });
  std::set<std::string> rooms;
  visit.console.devices.read([&](const Registry& all) {
    for (const auto& [name, given] : all.names().of_site(device.site))
      if (!given.room.empty()) rooms.insert(given.room);
  });
  out.put_texts("rooms", {rooms.begin(), rooms.end()});
  out.put("has_commands", !visit.snapshot.command_topics.empty());
}

}  // namespace

Status write_devices(Document& out, Visit& visit) {
  const http::Request& request = visit.request;
  const Snapshot& snapshot = visit.snapshot;
  std::int64_t begin = 0, limit = 100;
  TRY(read_parameter(request, "cursor", begin, Registry::devices_max));
  TRY(read_parameter(request, "limit", limit, 500));
  auto page = TAKE(page_of_devices(visit, begin, begin + limit));
  const Status fetched = request.parameter("values").empty() ? Ok{} : fetch_values(visit, page.rows, seconds(2));
  if (is_busy(fetched)) return fetched.error();
  out.put("watched", snapshot.watch.written_ms >= 0);
  out.put("trouble", list_problem(page, snapshot));
  out.put("values_error", fetched ? "" : fetched.error().what);
  out.put_object("counts", [&] {
    for (const auto& [filter, count] : page.counts) out.put(filter, count);
  });
  out.put("matching", page.matching);
  out.put("next", begin + limit < page.matching ? begin + limit : unknown);
  out.put_rows("devices", page.rows, [&](const DeviceRow& row) {
    describe(out, row);
    put_mutes(out, mutes_of(snapshot, row));
  });
  if (!request.parameter("site").empty()) out.put_rows("temperatures", temperatures_of(page.rows));
  for (const DeviceRow& row : page.rows) visit.named_sites.insert(row.site);
  if (!request.parameter("key").empty() && !page.rows.empty()) put_device_settings(out, visit, page.rows[0]);
  // A pattern may name any site, so viewers see none.
  constexpr std::size_t idle_rules_max = 100;
  page.idle_rules.resize(visit.is_viewer() ? 0 : std::min(page.idle_rules.size(), idle_rules_max));
  out.put_rows("idle_rules", page.idle_rules, [&](const DeviceRule& rule) {
    out.put("devices", rule.devices);
    out.put("condition", rule.condition());
  });
  return Ok{};
}

Status write_device_sheet(Document& out, Visit& visit) {
  constexpr std::int64_t rows_max = Registry::site_devices_max;
  auto page = TAKE(page_of_devices(visit, 0, rows_max));
  if (const std::string problem = list_problem(page, visit.snapshot); !problem.empty()) return Error{Code::io, problem};
  if (page.matching > rows_max)
    return Error{Code::invalid, fmt::format("A download holds at most {} devices. Narrow the list, or run: edgelog "
                                            "device list --csv",
                                            count_text(rows_max))};
  if (visit.request.parameter("show") == detectors_filter) {
    DetectorSheet detectors(time_writer(visit.request), separator_of(visit.request));
    for (const DeviceRow& row : page.rows) detectors.add(row);
    out.put("csv", detectors.take());
    return Ok{};
  }
  TRY(fetch_values(visit, page.rows, seconds(20)));
  DeviceSheet sheet(time_writer(visit.request), separator_of(visit.request));
  for (const DeviceRow& row : page.rows) sheet.add(row);
  std::string text;
  sheet.write([&text](std::string_view line) { text += line; });
  out.put("csv", text);
  return Ok{};
}

}  // namespace edgelog::ops::console
