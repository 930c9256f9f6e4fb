#include "cli/commands/site_period.h"

#include <fmt/core.h>

#include "common/text/iso8601.h"
#include "ops/adapters/local_times.h"
#include "ops/adapters/site_zones.h"
#include "ops/adapters/zones.h"

namespace edgelog::ops::cli {
namespace {

// What the clock on the wall shows, as if it were UTC. Nothing for an age, or a time with an offset.
std::optional<std::int64_t> wall_clock_in(const std::string& given, const std::string& today) {
  const std::size_t colon = given.find(':');
  const std::string written = colon == 1 || colon == 2 ? today + std::string(2 - colon, '0') + given : given;
  const auto time = text::parse_iso8601(written);
  return time && !time->offset_minutes ? std::optional(time->wall().value()) : std::nullopt;
}

// Empty unless all of these sites have the same one.
Result<std::string> zone_of_named_sites(Call& call, const std::vector<std::string>& sites) {
  if (sites.empty()) return std::string();
  const auto fleet = TAKE(call.survey({.fleet = true, .losses = false}));
  std::set<std::string> zones;
  for (const std::string& name : sites) {
    const Building* const site = find_named(fleet.buildings, name);
    zones.insert(site != nullptr && site->labels ? zone_of(*site->labels) : "");
  }
  return zones.size() == 1 && moments_in_zone(*zones.begin()) ? *zones.begin() : "";
}

// Empty if no site has a zone.
Result<std::string> zone_for_period(Call& call, const std::vector<std::string>& sites) {
  TRY(call.connect());
  const auto all = TAKE(read_site_zones(call.cluster().options()));
  if (!all.differ()) return all.common();
  auto named = TAKE(zone_of_named_sites(call, sites));
  if (!named.empty()) return named;
  return Error{Code::invalid,
               fmt::format("--from and --to: the sites are in different time zones ({}), so name one site that has a "
                           "zone, or give each time its offset, such as 2026-12-01T00:00+01:00",
                           joined({all.names.begin(), all.names.end()}))};
}

}  // namespace

Status read_site_period(Call& call, const std::vector<std::string>& sites, std::int64_t& from_ms, std::int64_t& to_ms) {
  TRY(call.time("from", from_ms));
  TRY(call.time("to", to_ms));
  const std::string any_day = "2000-01-01 ";
  if (!wall_clock_in(call.text("from"), any_day) && !wall_clock_in(call.text("to"), any_day)) return Ok{};
  const auto zone = TAKE(zone_for_period(call, sites));
  if (zone.empty() || zone == machine_zone()) return Ok{};
  const std::string today = times_in_zone(zone, "%Y-%m-%d ")(io::wall_now().value());
  for (const auto& [flag, target] : {std::pair("from", &from_ms), std::pair("to", &to_ms)})
    if (const auto local_ms = wall_clock_in(call.text(flag), today))
      *target = std::max<std::int64_t>(0, moments_in_zone(zone)(*local_ms).before_ms);
  tell(fmt::format("edgelog: --from and --to are in {}, which is not this machine's zone", zone));
  return Ok{};
}

}  // namespace edgelog::ops::cli
