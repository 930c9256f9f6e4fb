// The parts of the API that list devices. They need the right to read events: a device's name may be a person's.
#include <fmt/core.h>

#include "cli/console/api.h"
#include "cli/devices/device_sheet.h"
#include "cli/kafka/readings.h"
#include "cli/model/format.h"

namespace edgelog::cli {
namespace {

DeviceQuery device_query(const http::Request& request, std::int64_t rows_max) {
  const auto given = [&](std::string_view name) { return std::string(request.parameter(name)); };
  return {
      {given("show"), given("text"), given("sort")}, given("site"), static_cast<std::size_t>(rows_max), given("key")};
}

std::string list_problem(const DevicePage& page, const Snapshot& snapshot) {
  if (!page.problem.empty() || !snapshot.watch.stopped(snapshot.at_ms)) return page.problem;
  return fmt::format("This list is {} old, because edgelog watch has stopped.",
                     duration_text(snapshot.at_ms - snapshot.watch.written_ms));
}

}  // namespace

Status Api::fetch_values(std::vector<DeviceRow>& rows, Duration time_max) {
  const Instant deadline = io::boottime_now() + time_max;
  return rows.empty() ? Ok{} : with_cluster("", [&](Cluster& log) { return fetch_readings(log, rows, deadline); });
}

Status Api::write_devices(Document& out, const http::Request& request, const Snapshot& snapshot) {
  std::int64_t begin = 0, limit = 100;
  TRY(read_parameter(request, "cursor", begin, Registry::devices_max));
  TRY(read_parameter(request, "limit", limit, 500));
  auto page = devices_.page(snapshot.sites, device_query(request, begin + limit), static_cast<std::size_t>(begin));
  if (!page) return page.error();
  Status fetched = Ok{};
  if (!request.parameter("values").empty())
    fetched = snapshot.log_error.empty() ? fetch_values(page->rows, seconds(2)) : Error{Code::io, snapshot.log_error};
  out.put("watched", snapshot.watch.written_ms >= 0);
  out.put("trouble", list_problem(*page, snapshot));
  out.put("values_error", fetched ? "" : fetched.error().what);
  out.put_object("counts", [&] {
    for (const auto& [filter, count] : page->counts) out.put(filter, count);
  });
  out.put("matching", page->matching);
  out.put("next", begin + limit < page->matching ? begin + limit : unknown);
  out.put_rows("devices", page->rows);
  return Ok{};
}

Status Api::write_device_sheet(Document& out, const http::Request& request, const Snapshot& snapshot) {
  constexpr std::int64_t rows_max = Registry::site_devices_max;
  auto page = devices_.page(snapshot.sites, device_query(request, rows_max), 0);
  if (!page) return page.error();
  if (const std::string problem = list_problem(*page, snapshot); !problem.empty()) return Error{Code::io, problem};
  if (page->matching > rows_max)
    return Error{Code::invalid, fmt::format("A download holds at most {} devices. Narrow the list, or run: edgelog "
                                            "device list --csv",
                                            count_text(rows_max))};
  TRY(fetch_values(page->rows, seconds(20)));
  DeviceSheet sheet(time_writer(request), separator_of(request));
  for (const DeviceRow& row : page->rows) sheet.add(row);
  std::string text;
  sheet.write([&text](std::string_view line) { text += line; });
  out.put("csv", text);
  return Ok{};
}

}  // namespace edgelog::cli
