// The engine stays in edgelog-streams (docs/internals/decisions/sql.md). This command finds the brokers, the login and
// the period as every other command does, and then becomes that program.
#include "cli/commands/query.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <ctime>
#include <optional>

#include "cli/commands/call.h"
#include "cli/commands/recompute.h"
#include "common/config/quantity.h"
#include "ops/adapters/machine.h"
#include "ops/adapters/site_zones.h"
#include "ops/kafka/options.h"
#include "ops/kafka/topics.h"

namespace edgelog::ops::cli {
namespace {

using QueryArguments = std::vector<std::string>;

// Local times are those of this zone for as long as the object lives. No other thread runs yet.
class ZoneScope {
 public:
  explicit ZoneScope(const std::string& zone) {
    if (const char* const own = std::getenv("TZ")) outer_ = own;
    if (!zone.empty()) use(zone);
  }
  ZoneScope(const ZoneScope&) = delete;
  ~ZoneScope() { use(outer_); }

 private:
  static void use(const std::optional<std::string>& zone) {
    zone ? ::setenv("TZ", zone->c_str(), 1) : ::unsetenv("TZ");
    ::tzset();
  }

  std::optional<std::string> outer_;
};

// edgelog-streams refuses a zone that does not exist.
Status add_query_period(const Call& call, const std::string& zone, QueryArguments& arguments) {
  const ZoneScope scope(zone);
  if (call.has("arrival")) arguments.emplace_back("--time=arrival");
  std::int64_t from_ms = at_start, to_ms = at_end;
  TRY(call.time("from", from_ms));
  TRY(call.time("to", to_ms));
  if (from_ms == at_end || (to_ms != at_end && to_ms <= std::max<std::int64_t>(from_ms, 0)))
    return Error{Code::invalid, "expected --from to be earlier than --to"};
  if (from_ms >= 0) arguments.push_back(fmt::format("--from-ms={}", from_ms));
  if (to_ms >= 0) arguments.push_back(fmt::format("--to-ms={}", to_ms));
  if (to_ms < 0 && config::parse_duration(call.text("from"))) arguments.push_back("--period=" + call.text("from"));
  return Ok{};
}

Status add_query_format(const Call& call, QueryArguments& arguments) {
  if (call.has("csv") && call.has("json")) return Error{Code::invalid, "--csv cannot be combined with --json"};
  if (call.has("semicolons") && !call.has("csv")) return Error{Code::invalid, "--semicolons needs --csv"};
  if (call.has("json")) arguments.emplace_back("--format=json");
  if (call.has("csv")) arguments.emplace_back(call.has("semicolons") ? "--format=semicolons" : "--format=csv");
  return Ok{};
}

// Connecting first gives the usual advice if the brokers are unreachable or refuse the login.
Status add_connection_arguments(Call& call, QueryArguments& arguments) {
  TRY(call.connect());
  arguments.push_back(fmt::format("--timeout-ms={}", call.cluster().timeout_ms().value()));
  const ClusterSettings settings{.brokers = call.text("brokers"),
                                 .timeout = seconds(10),
                                 .kafka_config = call.text("kafka-config"),
                                 .local_login = true};
  const auto login = TAKE(login_file(settings));
  if (!login.empty()) arguments.push_back("--kafka-config=" + login);
  const auto options = TAKE(cluster_options(settings));
  std::vector<std::string> brokers;
  for (const Address& address : options.bootstrap) {
    const bool is_ipv6 = address.host.find(':') != std::string::npos;
    brokers.push_back(fmt::format("{}:{}", is_ipv6 ? '[' + address.host + ']' : address.host, address.port));
  }
  arguments.push_back(fmt::format("--brokers={}", fmt::join(brokers, ",")));
  return Ok{};
}

struct QueryZone {
  std::string name;
  std::string origin = {};  // for the line that names it
};

Result<QueryZone> choose_zone(Call& call) {
  if (!call.text("zone").empty()) return QueryZone{call.text("zone")};
  const auto of_sites = read_site_zones(call.cluster().options());
  if (!of_sites) return Error{Code::io, of_sites.error().what + "; name a zone with --zone"};
  if (!of_sites->common().empty()) return QueryZone{of_sites->common(), ", the sites' zone"};
  const std::string own = machine_zone();
  if (own.empty())
    return Error{Code::invalid, "this machine's time zone has no known name; add one, such as --zone Europe/Amsterdam"};
  return QueryZone{
      own, of_sites->differ() ? ", this machine's zone, since those of the sites differ" : ", this machine's zone"};
}

// The flags and the SQL get the same zone. Without one, edgelog-streams works in UTC and marks its times with a Z.
Status add_zone_and_period(Call& call, QueryArguments& arguments) {
  const auto zone = TAKE(choose_zone(call));
  TRY(add_query_period(call, zone.name, arguments));
  if (zone.name != "UTC" || zone.origin.empty()) arguments.push_back("--zone=" + zone.name);
  tell(printable(fmt::format("edgelog: times are in {}{}", zone.name, zone.origin)));
  return Ok{};
}

Status run_query(Call& call) {
  QueryArguments arguments{"ask", "--sql=" + call.words[0]};
  QueryArguments unused;
  TRY(add_query_period(call, call.text("zone"), unused));  // A mistake in a flag needs no broker.
  TRY(add_query_format(call, arguments));
  for (const char* flag : {"window", "memory", "scratch", "save"})
    if (!call.text(flag).empty()) arguments.push_back(fmt::format("--{}={}", flag, call.text(flag)));
  for (const std::string& table : call.texts("table")) arguments.push_back("--table=" + table);
  for (const std::string& topic : call.texts("events")) arguments.push_back("--events=" + topic);
  if (call.has("partial")) arguments.emplace_back("--missing=accept");
  TRY(add_connection_arguments(call, arguments));
  TRY(add_zone_and_period(call, arguments));
  Error error = hand_over("edgelog-streams", std::move(arguments));
  if (error.code != Code::not_found) return error;
  return Error{Code::not_found, fmt::format("query needs the package edgelog-streams ({})", error.what)};
}

}  // namespace

// clang-format off
std::vector<Command> query_commands() {
  return {
    {"query", "SELECT", "Answer a question in SQL from the events of one or more topics", run_query,
     {{"from", "TIME", "an age (2h), a time (09:30, 2026-12-17T09:30:00Z) or start, which is the default"},
      {"to", "TIME", "only events that happened before this"},
      {"arrival", "", "--from, --to, --window and time_ms go by arrival_time, not by event_time"},
      {"window", "DURATION", "answer for each 15m, 1h, 1d, 1w or 1mo; default: for the whole period"},
      {"zone", "NAME", "the time zone of --from, --to, windows, dates and printed times; default: the sites' common zone, or else this machine's"},
      {"table", "TOPIC|NAME=FILE", "a lookup table: the current rows of a compacted topic, or a CSV or SQLite file; may be repeated"},
      {"events", "TOPIC", "join every past version of a compacted topic's rows; may be repeated"},
      {"partial", "", "answer from the rest although a part of the period has expired or cannot be read"},
      {"csv", "", "print a table for a spreadsheet"},
      {"semicolons", "", "with --csv: semicolons and decimal commas, as many European spreadsheets expect"},
      {"save", "FILE", "also write the query file with which edgelog-streams answers it continuously"},
      {"memory", "SIZE", "the limit for groups and rows of the answer; default: 256MiB"},
      {"scratch", "SIZE", "the limit for temporary files, in $TMPDIR or /var/tmp; default: 8GiB"}},
     {R"("SELECT key, max(temperature_c) AS top FROM climate GROUP BY key ORDER BY top DESC LIMIT 10" --from 1d)",
      R"("SELECT site, date(event_time) AS day, count(*) AS n FROM doors GROUP BY 1, 2" --zone Europe/Amsterdam --csv)",
      R"("SELECT site, sum(consumption(energy_wh)) / 1000 AS kwh FROM energy GROUP BY site" --from 7d)",
      R"("SELECT tenant, avg(temperature_c) AS mean_c FROM climate JOIN rooms USING (key) GROUP BY 1" --table rooms)",
      R"("SELECT key, temperature_c FROM climate WHERE temperature_c > 26" --from 1h --save too-warm.toml)"}},
    recompute_command(),
  };
}
// clang-format on

}  // namespace edgelog::ops::cli
