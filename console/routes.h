#pragma once
// The routes of the API, each with the rule for who may use it. docs/reference/api.md lists paths and parameters.
#include <span>

#include "console/visit.h"

namespace edgelog::ops::console {

// What a visitor must be allowed to see or do. Acts take POST, and all other routes GET.
enum class Need : std::uint8_t { state, events, trail, act };
inline constexpr const char* no_right_to_events =
    "This token may not read events. Sign in with the one in the console's --events-token-file.";

// A viewer either gets the route with only its own sites, or is refused.
enum class ForViewers : std::uint8_t { own_sites, refused };

struct ApiRoute {
  // The constructor has no defaults, so that every route states its rules.
  constexpr ApiRoute(std::string_view at, Need needed, ForViewers rule, const char* recorded_as,
                     Result<http::Answer> (*handler)(Visit&))
      : path(at), need(needed), for_viewers(rule), action(recorded_as), answer(handler) {}

  std::string_view path;  // A * matches a name. Only a final one matches slashes.
  Need need;
  ForViewers for_viewers;
  const char* action;  // in the audit trail
  Result<http::Answer> (*answer)(Visit&);
};

// Returns the first route that matches, or null. Sets `name` to what its * matches.
const ApiRoute* find_route(std::string_view path, std::string& name);

// Writes the members that every answer has.
void describe_console(Document& out, const Visit& visit, std::int64_t updated_ms);

// One step of a search, a download or a chart: each reads for a quarter of a second and returns a cursor for the rest.
Status write_messages(Document& out, Visit& visit, Cluster& cluster);
Status write_sheet(Document& out, Visit& visit, Cluster& cluster);
Status write_series(Document& out, Visit& visit, Cluster& cluster);

Status write_logbook(Document& out, Visit& visit);
Status write_logbook_csv(Document& out, Visit& visit);

Status write_site(Document& out, Visit& visit);
Status write_coverage(Document& out, Visit& visit);
Status write_devices(Document& out, Visit& visit);
Status write_device_sheet(Document& out, Visit& visit);
Status write_commands(Document& out, Visit& visit);
// The tables of each lake as the workers survey them, and the commands that take an analyst to a first answer.
Result<http::Answer> answer_lake(Visit& visit);

}  // namespace edgelog::ops::console
