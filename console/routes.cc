#include "console/routes.h"

#include <fmt/core.h>

#include "common/text/strings.h"
#include "console/acts.h"
#include "console/alerts.h"
#include "console/meters.h"
#include "console/site_names.h"
#include "console/sources.h"
#include "ops/adapters/zones.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/trail.h"
#include "ops/model/flow_graph.h"
#include "ops/model/format.h"
#include "ops/model/listing.h"
#include "ops/model/metrics.h"

namespace edgelog::ops::console {
namespace {

template <class Row>
Status write_page(Document& out, const http::Request& request, const std::vector<Row>& rows, bool presorted = false) {
  const auto given = [&](std::string_view name) { return std::string(request.parameter(name)); };
  const auto listing =
      TAKE(list(rows, {given("show"), given("text"), given("sort"), text::split(given("label"), ','), presorted}));
  std::int64_t begin = 0, limit = 100;
  TRY(read_parameter(request, "cursor", begin, INT32_MAX));
  TRY(read_parameter(request, "limit", limit, 500));
  const std::int64_t matching = std::ssize(listing.rows), end = std::min(matching, begin + limit);
  out.put_object("counts", [&] {
    for (const auto& [filter, count] : listing.counts) out.put(filter, count);
  });
  out.put("matching", matching);
  out.put("next", end < matching ? end : unknown);
  const std::span page(listing.rows.begin() + std::min(begin, end), listing.rows.begin() + end);
  out.put_rows(request.rest, page, [&](std::size_t index) { describe(out, rows[index]); });
  return Ok{};
}

void put_history(Document& out, const Timeline& history, std::array<std::string_view, 2> names) {
  out.put_rows("history", history.points(), [&](const Timeline::Point& point) {
    out.put("at_ms", point.at_ms);
    out.put_rate(names[0], point.values[0]);
    out.put_rate(names[1], point.values[1]);
  });
}

Error not_among(const Visit& visit, std::string_view list) {
  return {Code::not_found, fmt::format("\"{}\" is not among the {}.", visit.name, list)};
}

// What a snapshot lacks may be in the part that could not be read. A viewer's also names what is hidden from it.
template <Status (*write)(Document&, Visit&)>
Status write_named(Document& out, Visit& visit) {
  const Snapshot& snapshot = visit.snapshot;
  Status written = write(out, visit);
  if (written || written.error().code != Code::not_found || snapshot.unreadable.size() == snapshot.unreadable_losses)
    return written;
  return Error{visit.is_viewer() ? Code::not_found : Code::io,
               fmt::format("{} The list is incomplete: {}.", written.error().what, snapshot.unreadable.front())};
}

template <auto rows>
Status write_list(Document& out, Visit& visit) {
  return write_page(out, visit.request, visit.snapshot.*rows);
}

template <auto running, auto announced>
Status write_jobs(Document& out, Visit& visit) {
  out.put_texts("silent_workers", visit.snapshot.silent_workers);
  return write_page(out, visit.request, known_jobs(visit.snapshot, running, announced));
}

Status write_flow(Document& out, Visit& visit) {
  out.put_texts("silent_workers", visit.snapshot.silent_workers);
  describe(out, flow_of(visit.snapshot));
  return Ok{};
}

Status write_sites(Document& out, Visit& visit) {
  std::vector<SiteSummary> sites = summarize_sites(visit.snapshot);
  const bool sorted = sort_by_display_name(visit.request, sites);
  return write_page(out, visit.request, sites, sorted);
}

Status write_overview(Document& out, Visit& visit) {
  describe(out, visit.snapshot);
  for (const Mute& mute : visit.snapshot.mutes) visit.named_sites.insert(mute.site);
  visit.named_sites.insert(visit.snapshot.watch.uncovered.begin(), visit.snapshot.watch.uncovered.end());
  put_history(out, visit.is_viewer() ? Timeline{} : visit.console.watcher.throughput(), {"events_per_s", "backlog"});
  return Ok{};
}

Status write_agent(Document& out, Visit& visit) {
  const Agent* agent = find_named(visit.snapshot.agents, visit.name);
  if (!agent) return not_among(visit, "agents");
  visit.entry.site = agent->site();
  describe_fully(out, *agent, visit.snapshot.losses);
  return Ok{};
}

Status write_topic(Document& out, Visit& visit) {
  const Topic* topic = find_named(visit.snapshot.topics, visit.name);
  if (!topic) return not_among(visit, "topics");
  visit.entry.topic = topic->name;
  describe_fully(out, *topic);
  return Ok{};
}

Status write_group(Document& out, Visit& visit) {
  const Group* group = find_named(visit.snapshot.groups, visit.name);
  if (!group) return not_among(visit, "groups");
  describe_fully(out, *group);
  put_history(out, visit.console.watcher.lag(visit.name), {"lag", "lag_ms"});
  return Ok{};
}

// Of several instances, it describes one that runs the query.
Status write_query(Document& out, Visit& visit) {
  const std::vector<Job> queries = known_jobs(visit.snapshot, &Snapshot::queries, &Worker::queries);
  const Job* found = nullptr;
  for (const Job& job : queries)
    if (job.name == visit.name && (!found || found->state == "standby")) found = &job;
  if (!found && !visit.snapshot.silent_workers.empty())
    return Error{Code::not_found, fmt::format("No worker that answers has \"{}\". No status from {}.", visit.name,
                                              joined(visit.snapshot.silent_workers))};
  if (!found) return not_among(visit, "queries");
  describe(out, *found);
  return Ok{};
}

Status write_settings(Document& out, Visit& visit) {
  return visit.with_cluster(visit.name, [&](Cluster& cluster) -> Status {
    const auto settings = TAKE(topic_settings(cluster, visit.name));
    visit.entry.topic = visit.name;
    out.put_rows("settings", settings);
    return Ok{};
  });
}

template <Status (*write)(Document&, Visit&, Cluster&)>
Status write_events(Document& out, Visit& visit) {
  visit.topics_read.insert(visit.name);
  return visit.with_cluster(visit.name, [&](Cluster& cluster) { return write(out, visit, cluster); });
}

template <auto notices>
Status write_alerts(Document& out, Visit& visit) {
  if (asks_for_events(visit.request) && !visit.visitor.sees_events) return Error{Code::locked, no_right_to_events};
  visit.note_site(visit.request.parameter("site"));
  return write_notices(out, visit, visit.snapshot.*notices);
}

Status write_trail_page(Document& out, Visit& visit) {
  const auto given = [&](std::string_view name) { return std::string(visit.request.parameter(name)); };
  TrailQuery query{given("user"), given("topic"), given("action"), given("site")};
  std::int64_t before = INT64_MAX, limit = 100;
  TRY(read_parameter(visit.request, "from_ms", query.from_ms, INT64_MAX));
  TRY(read_parameter(visit.request, "to_ms", query.to_ms, INT64_MAX));
  TRY(read_parameter(visit.request, "cursor", before, INT64_MAX));
  TRY(read_parameter(visit.request, "limit", limit, 500));
  visit.entry.topic = audit::topic;
  return visit.with_own_login([&](Cluster& cluster) -> Status {
    const auto page = TAKE(read_trail_page(cluster, query, before, static_cast<std::size_t>(limit)));
    const auto erasures = TAKE(trail_erasures(cluster));
    out.put_rows("erasures", erasures);
    out.put_rows("entries", page.rows);
    out.put("next", page.next);
    return Ok{};
  });
}

Result<http::Answer> answer_metrics(Visit& visit) {
  return http::Answer{200, http::prometheus_content_type, metrics_text(visit.snapshot)};
}

// The one site that an answer is about: the one in the audit entry or in a filter by key, or a viewer's only one.
const Building* only_site_of(const Visit& visit) {
  const std::vector<Building>& sites = visit.snapshot.buildings;
  if (visit.is_viewer() && sites.size() == 1) return &sites.front();
  if (const Building* site = find_named(sites, visit.entry.site)) return site;
  const std::string_view key = visit.request.parameter("key");
  for (std::size_t end = key.size(); end != std::string_view::npos && end > 0; end = key.rfind('/', end - 1))
    if (const Building* site = find_named(sites, key.substr(0, end))) return site;
  return nullptr;
}

// An answer about one site says in which zone its times should be shown.
void put_zone(Document& out, const Visit& visit) {
  const Building* site = only_site_of(visit);
  const std::string zone = site && site->labels ? zone_of(*site->labels) : "";
  if (times_in_zone(zone, "")) out.put("zone", zone);
}

template <Result<Act> (*plan)(Visit&, const Object&)>
Result<http::Answer> answer_act(Visit& visit) {
  if (visit.snapshot.at_ms < 0 || !visit.snapshot.log_error.empty())
    return Error{Code::io, "Nothing can be changed while the log does not answer."};
  json::Reader reader;
  const Object form = Object::parse(reader, visit.request.body);
  if (!form.valid()) return Error{Code::invalid, "Expected a JSON object."};
  auto act = TAKE(plan(visit, form));
  visit.act = std::move(act);
  return http::Answer{.body = document([&](Document& out) { out.put("message", visit.act->message); })};
}

template <Status (*write)(Document&, Visit&)>
Result<http::Answer> answer_json(Visit& visit) {
  const Snapshot& snapshot = visit.snapshot;
  if (snapshot.at_ms < 0)
    return Error{Code::io, snapshot.log_error.empty() ? "The console is reading the log for the first time."
                                                      : "The log does not answer: " + snapshot.log_error};
  Status written = Ok{};
  std::string body = document([&](Document& out) {
    describe_console(out, visit, snapshot.at_ms);
    out.put_texts("unreadable", snapshot.unreadable);
    written = write(out, visit);
    put_zone(out, visit);
    if (const Building* site = only_site_of(visit)) visit.named_sites.insert(site->name);
    put_site_names(out, visit);
    // An empty list must not read as a site without alarms. A viewer cannot tell a hidden site from a missing one.
    if (const std::string_view site = visit.request.parameter("site");
        !site.empty() && !find_named(snapshot.buildings, site))
      out.put("site_unknown", true);
  });
  TRY(written);
  return http::Answer{.body = std::move(body)};
}

Result<http::Answer> answer_routes(Visit& visit);

constexpr ForViewers own_sites = ForViewers::own_sites, refused = ForViewers::refused;

// clang-format off
constexpr ApiRoute api_routes[] = {
    {"/metrics",                  Need::state,  own_sites, "view",     answer_metrics},
    {"/api/v1/routes",            Need::state,  own_sites, "view",     answer_routes},
    {"/api/v1/overview",          Need::state,  own_sites, "view",     answer_json<write_overview>},
    {"/api/v1/sites",             Need::state,  own_sites, "view",     answer_json<write_sites>},
    {"/api/v1/sites/*",           Need::state,  own_sites, "view",     answer_json<write_named<write_site>>},
    {"/api/v1/agents",            Need::state,  own_sites, "view",     answer_json<write_list<&Snapshot::agents>>},
    {"/api/v1/agents/*",          Need::state,  own_sites, "view",     answer_json<write_named<write_agent>>},
    {"/api/v1/losses",            Need::state,  own_sites, "view",     answer_json<write_list<&Snapshot::losses>>},
    {"/api/v1/losses/*",          Need::state,  own_sites, "view",     answer_json<write_named<write_coverage>>},
    {"/api/v1/alarms",            Need::state,  own_sites, "view",     answer_json<write_alerts<&Snapshot::alarms>>},
    {"/api/v1/alerts",            Need::state,  own_sites, "view",     answer_json<write_alerts<&Snapshot::notices>>},
    {"/api/v1/devices",           Need::events, own_sites, "view",     answer_json<write_devices>},
    {"/api/v1/devices/csv",       Need::events, own_sites, "download", answer_json<write_device_sheet>},
    {"/api/v1/logbook/*",         Need::events, own_sites, "search",   answer_json<write_named<write_logbook>>},
    {"/api/v1/logbook-csv/*",     Need::events, own_sites, "download", answer_json<write_named<write_logbook_csv>>},
    {"/api/v1/meters/*",          Need::events, own_sites, "view",     answer_json<write_named<write_meters>>},
    {"/api/v1/use",               Need::events, own_sites, "chart",    answer_json<write_use_of_sites>},
    {"/api/v1/use/*",             Need::events, own_sites, "chart",    answer_json<write_named<write_use>>},
    {"/api/v1/use-csv",           Need::events, own_sites, "download", answer_json<write_use_of_sites_csv>},
    {"/api/v1/use-csv/*",         Need::events, own_sites, "download", answer_json<write_named<write_use_csv>>},
    {"/api/v1/commands",          Need::events, own_sites, "view",     answer_json<write_commands>},
    {"/api/v1/topics",            Need::state,  own_sites, "view",     answer_json<write_list<&Snapshot::topics>>},
    {"/api/v1/topics/*/messages", Need::events, own_sites, "search",   answer_json<write_events<write_messages>>},
    {"/api/v1/topics/*/csv",      Need::events, own_sites, "download", answer_json<write_events<write_sheet>>},
    {"/api/v1/topics/*/series",   Need::events, own_sites, "chart",    answer_json<write_events<write_series>>},
    {"/api/v1/topics/*/settings", Need::state,  refused,   "view",     answer_json<write_settings>},
    {"/api/v1/topics/*",          Need::state,  own_sites, "view",     answer_json<write_topic>},
    {"/api/v1/groups",            Need::state,  refused,   "view",     answer_json<write_list<&Snapshot::groups>>},
    {"/api/v1/groups/*",          Need::state,  refused,   "view",     answer_json<write_named<write_group>>},
    {"/api/v1/flow",              Need::state,  refused,   "view",     answer_json<write_flow>},
    {"/api/v1/connectors",        Need::state,  refused,   "view",     answer_json<write_jobs<&Snapshot::connectors, &Worker::connectors>>},
    {"/api/v1/queries",           Need::state,  refused,   "view",     answer_json<write_jobs<&Snapshot::queries, &Worker::queries>>},
    {"/api/v1/queries/*",         Need::state,  refused,   "view",     answer_json<write_query>},
    {"/api/v1/lake",              Need::state,  refused,   "view",     answer_lake},
    {"/api/v1/audit",             Need::trail,  refused,   "view",     answer_json<write_trail_page>},
    {"/api/v1/acts/acknowledge",  Need::act,    own_sites, "acknowledge",   answer_act<plan_acknowledgement>},
    {"/api/v1/acts/mute",         Need::act,    own_sites, "mute",          answer_act<plan_mute>},
    {"/api/v1/acts/unmute",       Need::act,    own_sites, "unmute",        answer_act<plan_unmute>},
    {"/api/v1/acts/name",         Need::act,    own_sites, "change-device", answer_act<plan_name>},
    {"/api/v1/acts/meter",        Need::act,    own_sites, "change-device", answer_act<plan_meter_mark>},
    {"/api/v1/acts/limit",        Need::act,    own_sites, "change-device", answer_act<plan_limit>},
    {"/api/v1/acts/unlimit",      Need::act,    own_sites, "change-device", answer_act<plan_unlimit>},
};
// clang-format on

Result<http::Answer> answer_routes(Visit&) {
  std::vector<std::string> paths;
  for (const ApiRoute& route : api_routes) paths.emplace_back(route.path);
  return http::Answer{.body = document([&](Document& out) { out.put_texts("routes", paths); })};
}

}  // namespace

const ApiRoute* find_route(std::string_view path, std::string& name) {
  for (const ApiRoute& route : api_routes) {
    if (!matches_pattern(route.path, path)) continue;
    const std::size_t star = route.path.find('*');
    if (star == std::string_view::npos) return &route;
    name = path.substr(star, path.size() - (route.path.size() - 1));
    if (!name.empty() && (route.path.ends_with('*') || name.find('/') == std::string::npos)) return &route;
  }
  return nullptr;
}

void describe_console(Document& out, const Visit& visit, std::int64_t updated_ms) {
  const Visitor& visitor = visit.visitor;
  out.put("console", visit.console.name);
  out.put("now_ms", io::wall_now().value());
  out.put("updated_ms", updated_ms);
  out.put("log_error", visit.snapshot.log_error);
  out.put("watched_ms", visit.snapshot.watch.written_ms);
  put_sources_down(out, visit.snapshot);
  if (!visitor.session.person) return;
  out.put("user", visitor.name);
  out.put("acts", visitor.acts());
  out.put("role", visit.is_viewer()    ? (visitor.acts() ? "caretaker" : "viewer")
                  : visitor.sees_state ? "admin"
                                       : "auditor");
}

}  // namespace edgelog::ops::console
