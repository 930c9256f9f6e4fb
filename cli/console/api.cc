#include "cli/console/api.h"

#include <fmt/core.h>

#include "cli/console/alerts.h"
#include "cli/kafka/readings.h"
#include "cli/kafka/topics.h"
#include "cli/model/listing.h"
#include "cli/model/metrics.h"
#include "common/config/quantity.h"
#include "common/text/strings.h"

namespace edgelog::cli {
namespace {

// VIEW, VIEW/NAME or topics/NAME/PART. Other names than a topic's may contain a slash.
struct ApiPath {
  explicit ApiPath(const std::string& path) : view(path.substr(0, path.find('/'))) {
    name = path.substr(std::min(path.size(), view.size() + 1));
    if (const std::size_t slash = name.find('/'); view == "topics" && slash != std::string::npos) {
      part = name.substr(slash + 1);
      name.resize(slash);
    }
  }
  std::string view, name, part;
};

Error no_path() { return {Code::not_found, "no such path"}; }

http::Answer failure(const Error& error) {
  switch (error.code) {
    case Code::invalid: return http::error(400, error.what);
    case Code::not_found: return http::error(404, error.what);
    case Code::full: return http::error(429, error.what);
    default: return http::error(503, error.what);
  }
}

template <class Row>
Status write_page(Document& out, const http::Request& request, const std::vector<Row>& rows) {
  const auto given = [&](std::string_view name) { return std::string(request.parameter(name)); };
  const auto listing = list(rows, {given("show"), given("text"), given("sort"), text::split(given("label"), ',')});
  if (!listing) return listing.error();
  std::int64_t begin = 0, limit = 100;
  TRY(read_parameter(request, "cursor", begin, INT32_MAX));
  TRY(read_parameter(request, "limit", limit, 500));
  const std::int64_t matching = std::ssize(listing->rows), end = std::min(matching, begin + limit);
  out.put_object("counts", [&] {
    for (const auto& [filter, count] : listing->counts) out.put(filter, count);
  });
  out.put("matching", matching);
  out.put("next", end < matching ? end : unknown);
  const std::span page(listing->rows.begin() + std::min(begin, end), listing->rows.begin() + end);
  out.put_rows(request.rest, page, [&](std::size_t index) { describe(out, rows[index]); });
  return Ok{};
}

void put_history(Document& out, const History& history, std::array<std::string_view, 2> names) {
  out.put_rows("history", history.points(), [&](const History::Point& point) {
    out.put("at_ms", point.at_ms);
    out.put_rate(names[0], point.values[0]);
    out.put_rate(names[1], point.values[1]);
  });
}

// Of several instances, one that runs the query.
const Job* find_query(const std::vector<Job>& queries, const std::string& name) {
  const Job* found = nullptr;
  for (const Job& job : queries)
    if (job.name == name && (!found || found->state == "standby")) found = &job;
  return found;
}

Status write_settings(Document& out, const http::Request&, Cluster& cluster, const std::string& topic) {
  const auto settings = topic_settings(cluster, topic);
  if (!settings) return settings.error();
  out.put_rows("settings", *settings);
  return Ok{};
}

}  // namespace

Status read_parameter(const http::Request& request, std::string_view name, std::int64_t& target, std::int64_t max) {
  const std::string_view given = request.parameter(name);
  if (given.empty()) return Ok{};
  const auto number = config::parse_integer(given);
  if (!number || *number < 0 || *number > max)
    return Error{Code::invalid, fmt::format("{}: expected a number from 0 to {}, got \"{}\"", name, max, given)};
  target = *number;
  return Ok{};
}

http::Answer Api::answer(const http::Request& request) {
  const ApiPath path(request.rest);
  const bool of_alerts = request.rest == "alarms" || request.rest == "alerts";
  const bool of_events = path.view == "devices" || (of_alerts && asks_for_events(request)) ||
                         (!path.part.empty() && path.part != "settings");
  const Right needed = of_events ? Right::events : Right::state;
  if (auto refusal = access_.refusal(request, needed)) return std::move(*refusal);
  const auto snapshot = watcher_.snapshot();
  if (!snapshot->log_error.empty() && (snapshot->at_ms < 0 || !path.part.empty()))
    return http::error(503, "The log does not answer: " + snapshot->log_error);
  if (snapshot->at_ms < 0) return http::error(503, "The console is reading the log for the first time.");

  Status written = Ok{};
  std::string body = document([&](Document& out) {
    out.put("console", name_);
    out.put("now_ms", io::wall_now().value());
    out.put("updated_ms", snapshot->at_ms);
    out.put("log_error", snapshot->log_error);
    out.put_texts("unreadable", snapshot->unreadable);
    if (request.rest == "devices")
      written = write_devices(out, request, *snapshot);
    else if (request.rest == "devices/csv")
      written = write_device_sheet(out, request, *snapshot);
    else if (of_alerts)
      written = write_alerts(out, request, *snapshot);
    else if (path.name.empty())
      written = write_view(out, request, *snapshot);
    else if (path.part.empty())
      written = write_row(out, path.view, path.name, *snapshot);
    else
      written = write_from_log(out, request, path.name, path.part);
  });
  return written ? http::Answer{.body = std::move(body)} : failure(written.error());
}

http::Answer Api::metrics(const http::Request& request) const {
  if (auto refusal = access_.refusal(request, Right::state)) return std::move(*refusal);
  return {200, http::prometheus_content_type, metrics_text(*watcher_.snapshot())};
}

Status Api::write_alerts(Document& out, const http::Request& request, const Snapshot& snapshot) {
  const Notices& notices = request.rest == "alarms" ? snapshot.alarms : snapshot.notices;
  return write_notices(out, request, request.rest, notices, [&](std::span<Notice> page) -> Status {
    if (!snapshot.log_error.empty()) return Error{Code::io, snapshot.log_error};
    return with_cluster("",
                        [&](Cluster& log) { return fetch_alarm_events(log, page, io::boottime_now() + seconds(2)); });
  });
}

Status Api::write_view(Document& out, const http::Request& request, const Snapshot& snapshot) const {
  const std::string& view = request.rest;
  if (view == "agents") return write_page(out, request, snapshot.agents);
  if (view == "topics") return write_page(out, request, snapshot.topics);
  if (view == "groups") return write_page(out, request, snapshot.groups);
  if (view == "losses") return write_page(out, request, snapshot.losses);
  if (view == "connectors" || view == "queries") {
    out.put_texts("silent_workers", snapshot.silent_workers);
    return write_page(out, request, view == "queries" ? snapshot.queries : snapshot.connectors);
  }
  if (view != "overview") return no_path();
  describe(out, snapshot);
  put_history(out, watcher_.throughput(), {"events_per_s", "backlog"});
  return Ok{};
}

Status Api::write_row(Document& out, std::string_view view, const std::string& name, const Snapshot& snapshot) const {
  if (const Agent* agent = find_named(snapshot.agents, name); agent && view == "agents") {
    describe_fully(out, *agent, snapshot.losses);
  } else if (const Topic* topic = find_named(snapshot.topics, name); topic && view == "topics") {
    describe_fully(out, *topic);
  } else if (const Group* group = find_named(snapshot.groups, name); group && view == "groups") {
    describe_fully(out, *group);
    put_history(out, watcher_.lag(name), {"lag", "lag_ms"});
  } else if (const Job* query = find_query(snapshot.queries, name); query && view == "queries") {
    describe(out, *query);
  } else {
    return Error{Code::not_found, fmt::format("\"{}\" is not among the {}.", name, view)};
  }
  return Ok{};
}

Status Api::write_from_log(Document& out, const http::Request& request, const std::string& topic,
                           std::string_view part) {
  const std::map<std::string_view, decltype(&write_messages)> parts{
      {"messages", write_messages}, {"csv", write_sheet}, {"series", write_series}, {"settings", write_settings}};
  if (!parts.contains(part)) return no_path();
  return with_cluster(topic, [&](Cluster& cluster) { return parts.at(part)(out, request, cluster, topic); });
}

// Each request has connections of its own. Few run at once, so that lists always find a thread and memory is bounded.
Status Api::with_cluster(const std::string& topic, const std::function<Status(Cluster&)>& work) {
  constexpr int readers_max = 3;
  Status status = Error{Code::full, "The console is busy with other searches; try again."};
  Cluster cluster(watcher_.options().cluster);
  if (++readers_ <= readers_max) status = cluster.refresh(topic);
  if (status) status = work(cluster);
  --readers_;
  return status;
}

}  // namespace edgelog::cli
