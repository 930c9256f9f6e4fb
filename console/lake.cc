// GET /api/v1/lake.
#include <fmt/ranges.h>

#include <set>

#include "common/http/client.h"
#include "common/text/strings.h"
#include "console/routes.h"
#include "console/sources.h"
#include "ops/model/object.h"

namespace edgelog::ops::console {
namespace {

// People paste the command into a shell, and a worker's answer is not authenticated.
bool is_safe_in_command(std::string_view text) {
  return std::ranges::all_of(text, [](char c) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    return plain || std::string_view("+-./:=[]_~ \n").find(c) != std::string_view::npos;
  });
}

// The extensions come first, because DuckDB's own server does not have a certificate of our authority.
std::vector<std::string> analyst_commands(json::Reader& reader, const Object& lake, const std::string& token) {
  const Object catalog(reader, lake.value("catalog").raw);
  const auto tables = lake.array("tables", 1);
  if (!catalog.valid() || tables.empty()) return {};
  const std::string url = catalog.text("url"), authority = catalog.text("ca", 32 << 10);
  const std::string table = Object(reader, tables.front().raw).text("name");
  if (!is_safe_in_command(url + authority + table + token)) return {};
  std::string sql = "INSTALL httpfs; INSTALL avro; INSTALL iceberg; ";
  if (!authority.empty())
    sql += fmt::format(
        "COPY (SELECT unnest(['{}'])) TO 'edgelog-ca.pem' (HEADER false); SET ca_cert_file = 'edgelog-ca.pem'; ",
        fmt::join(text::split(authority, '\n'), "', '"));
  sql += fmt::format("ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{}', TOKEN '{}'); ", url, token);
  const bool plain_name = table.find_first_of(".-") == std::string::npos && table.find_first_of("0123456789") != 0;
  sql += fmt::format(
      "SELECT site, count(*) AS events, max(event_time) AS latest FROM lake.topics.{0}{1}{0} GROUP BY site ORDER BY "
      "site;",
      plain_name ? "" : "\\\"", table);
  return {"pip install duckdb-cli", fmt::format("duckdb -cmd \"{}\"", sql)};
}

}  // namespace

Result<http::Answer> answer_lake(Visit& visit) {
  constexpr std::size_t lakes_max = 100;
  const std::string& token = visit.console.lake_token;
  const bool shows_token = !token.empty() && visit.visitor.sees_events;
  if (shows_token) visit.entry.detail = ", with the catalog's token";
  std::set<std::string> names;
  std::vector<std::string> lakes;
  json::Reader reader;
  std::vector<Address> workers = visit.console.watcher.options().workers;
  if (workers.empty()) workers.push_back({"127.0.0.1", 8083});  // where a server has edgelog-connect
  if (visit.visitor.only_state_of) workers.clear();             // Their figures would be newer.
  for (const Address& worker : workers) {
    const auto body = http::fetch(worker.host, worker.port, "/lakes", seconds(2));
    if (!body) continue;  // Only edgelog-connect has this page. Silent workers are named below.
    for (const json::Value& json : Object::parse(reader, *body).array("lakes", lakes_max)) {
      const Object lake(reader, json.raw);
      if (!lake.valid() || !names.insert(lake.text("name")).second) continue;
      lakes.push_back(document([&](Document& out) {
        for (const char* member : {"name", "commit_every_ms", "tables", "sites", "slowest_sites"})
          out.put_json(member, lake.value(member).raw.empty() ? "null" : lake.value(member).raw);
        out.put_texts("commands", analyst_commands(reader, lake, shows_token ? token : "YOUR-TOKEN"));
      }));
    }
  }
  std::vector<Job> jobs = known_jobs(visit.snapshot, &Snapshot::connectors, &Worker::connectors);
  std::erase_if(jobs, [](const Job& job) { return job.kind != "lake"; });
  const std::int64_t updated_ms = visit.snapshot.log_error.empty() ? io::wall_now().value() : visit.snapshot.at_ms;
  return http::Answer{.body = document([&](Document& out) {
                        describe_console(out, visit, updated_ms);
                        out.put_texts("unreadable", {});
                        out.put_texts("silent_workers", visit.snapshot.silent_workers);
                        out.put_rows("jobs", jobs);
                        out.put("shows_token", shows_token);
                        out.put_json("lakes", fmt::format("[{}]", fmt::join(lakes, ",")));
                      })};
}

}  // namespace edgelog::ops::console
