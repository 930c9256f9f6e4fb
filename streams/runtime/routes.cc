#include "streams/runtime/routes.h"

#include <fmt/format.h>

#include "common/io/loop.h"
#include "common/text/host.h"
#include "streams/runtime/kept_results.h"
#include "streams/runtime/summary.h"

namespace edgelog::streams {
namespace {

constexpr std::int64_t results_limit_max = 100'000;

http::Answer json_answer(std::string body) { return {200, "application/json", std::move(body)}; }

Status read_moment(const std::string& name, const std::string& text, Millis& moment) {
  if (const auto millis = config::parse_integer(text))
    moment = *millis;
  else if (const auto ago = config::parse_duration(text))
    moment = io::wall_now().value() - to_millis(*ago);
  else if (const auto time = parse_time(text))
    moment = *time;
  else
    return Error{
        Code::invalid,
        name + ": expected a duration such as 1h, a time such as 2026-03-01T08:00:00Z, or milliseconds since 1970"};
  return Ok{};
}

Result<ResultFilter> read_filter(const http::Request& request) {
  ResultFilter filter;
  for (const auto& [name, text] : request.query) {
    if (name == "key") {
      filter.key = text;
    } else if (name == "since" || name == "until") {
      TRY(read_moment(name, text, name == "since" ? filter.since : filter.until));
    } else if (name == "latest") {
      const auto latest = text.empty() || text == "1" ? true : config::parse_boolean(text);
      if (!latest) return Error{Code::invalid, "latest: expected no value, true or false"};
      filter.latest = *latest;
    } else if (name == "limit") {
      const auto limit = config::parse_integer(text);
      if (!limit || *limit < 1 || *limit > results_limit_max)
        return Error{Code::invalid, fmt::format("limit: expected 1 to {}", results_limit_max)};
      filter.limit = *limit;
    } else {
      return Error{Code::invalid, "expected the parameters key, since, until, latest or limit, got " + name};
    }
  }
  return filter;
}

http::Answer answer_results(const Environment& environment, const Catalog::Entry& entry, const http::Request& request) {
  if (!entry.job) return http::error(503, entry.error);
  if (entry.job->query().keep == 0)
    return http::error(404, R"(this query keeps no results; add keep = "30d" to its file)");
  const auto filter = read_filter(request);
  if (!filter) return http::error(400, filter.error().what);
  auto body = kept_results_json(environment, entry.job->query(), *filter);
  return body ? json_answer(std::move(*body)) : http::error(503, body.error().what);
}

http::Answer answer_metrics(const Catalog& catalog) {
  MetricList metrics;
  for (const auto& [name, entry] : catalog.entries()) list_metrics(name, entry, metrics);
  return {200, http::prometheus_content_type, http::prometheus_text(metrics)};
}

// The Host header keeps out a web page that has pointed its own name at 127.0.0.1.
bool is_local(const http::Request& request) {
  return text::is_loopback(request.peer) && text::is_loopback(request.header("host"));
}

}  // namespace

void serve_queries(http::Server& server, const Environment& environment, const Catalog& catalog,
                   const std::string& token, const std::function<std::string()>& status) {
  for (const char* path : {"/", "/status", "/queries"})
    server.get(path, [status](const http::Request&) { return json_answer(status()); });
  server.get("/metrics", [&](const http::Request&) { return answer_metrics(catalog); });
  const auto one_query = [&, has_token = !token.empty()](const http::Request& request) {
    if (!has_token && !is_local(request))
      return http::error(
          403, "results are for clients on this machine; for others, start edgelog-streams with --token-file");
    const Catalog::Entries entries = catalog.entries();
    const auto found = entries.find(request.rest);
    if (found == entries.end()) return http::error(404, "no such query; /queries lists them");
    if (request.path.starts_with("/results/")) return answer_results(environment, found->second, request);
    return json_answer(query_json(found->first, found->second, true) + '\n');
  };
  for (const char* path : {"/queries/*", "/results/*"}) server.get(path, one_query, {.token = token});
}

}  // namespace edgelog::streams
