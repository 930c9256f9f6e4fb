#include "console/console.h"

#include <malloc.h>

#include "common/base/log.h"
#include "common/config/settings.h"
#include "common/text/host.h"
#include "common/text/strings.h"
#include "console/api.h"
#include "ops/kafka/options.h"
#include "ops/kafka/trail.h"
#include "ops/model/format.h"

namespace edgelog::ops::console {
namespace {

// Trusted Types keep any text from becoming HTML, whatever a script of ours does with it.
constexpr const char* content_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

// Each may get a thread, so that a request which waits never keeps another from being read. Turns limit the work.
constexpr int console_connections_max = followers_max + 300;

struct ConsoleConfig {
  ClusterSettings cluster{.timeout = seconds(5)};
  std::vector<std::string> brokers, workers;
  std::string listen = "127.0.0.1:8090", name, token_file, events_token_file, lake_token_file, lake_token;
  std::string proxy_secret_file;
  WatchOptions watch;
  http::ServerOptions server{
      .purpose = "console", .threads = console_connections_max, .connections_max = console_connections_max};
  Address address;
  AccessSettings access;
};

void add_settings(config::Settings& s, ConsoleConfig& c) {
  s.add("brokers", c.brokers, "host:port of brokers; empty: $EDGELOG_BROKERS, else 127.0.0.1:9092",
        "as for the other commands");
  s.add("kafka_config", c.cluster.kafka_config, "a TOML file whose [kafka] table has TLS and login for the brokers",
        "programs can share one");
  s.add("listen", c.listen,
        "host:port of the page, the API and /metrics; beyond loopback it needs TLS, and logins or a token",
        "loopback: safe by default");
  s.add("name", c.name, "shown at the top of the page, such as \"production\"", "one installation needs none");
  s.add("workers", c.workers, "admin host:port of each edgelog-connect and edgelog-streams",
        "the log does not know them");
  s.add("certificate_file", c.server.certificate_file, "certificate chain for HTTPS (PEM); read again when it changes",
        "loopback needs none");
  s.add("key_file", c.server.key_file, "the certificate's key (PEM)", "loopback needs none");
  s.add("logins", c.access.logins,
        "admit nobody without a personal login or a token, and show no events that the audit trail has not recorded",
        "it needs a SASL login in kafka_config; `edgelog setup` turns it on");
  s.add(
      "proxy_secret_file", c.proxy_secret_file,
      "file with the password that a single sign-on proxy sends by HTTP Basic, beside the user's name; implies logins",
      "without it, no header names a user");
  s.add("sessions", c.access.sessions_folder,
        "folder for the sessions of those who stay signed in; empty: $STATE_DIRECTORY, if set; \"none\": offer no such "
        "sessions",
        "systemd sets that variable");
  s.add("token_file", c.token_file, "file with the token for state and metrics",
        "without tokens and logins, local users see everything");
  s.add("events_token_file", c.events_token_file, "file with the token that may also read events",
        "events can identify people");
  s.add("lake_token_file", c.lake_token_file,
        "file with a token of the lake's catalog, shown to those who may read events",
        "without it, the page has a placeholder");
  s.add("refresh", c.watch.refresh, "pause between two readings of the log", "agents report every 10 s").range = {
      milliseconds(100).value(), seconds(60).value()};
  s.add("timeout", c.cluster.timeout, "how long to wait for a broker",
        "a broker that hangs delays a reading by this much")
      .range = {milliseconds(100).value(), seconds(60).value()};
}

Status read_token(const std::string& file, std::string& token) {
  if (file.empty()) return Ok{};
  const auto secret = TAKE(config::read_secret(file));
  token = secret;
  if (token.size() >= 16 && std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~' && c != '%'; }))
    return Ok{};
  return Error{
      Code::invalid,
      file +
          ": expected a token of at least 16 ASCII characters without spaces and %; `openssl rand -hex 24` makes one"};
}

std::string sessions_folder_of(const std::string& setting) {
  if (!setting.empty()) return setting == "none" ? "" : setting;
  const char* const folders = std::getenv("STATE_DIRECTORY");
  std::string_view rest = folders ? folders : "";
  return std::string(text::take_until(rest, ':'));
}

Status resolve_access(ConsoleConfig& c) {
  const auto listen = config::parse_endpoint(c.listen);
  if (!listen) return Error{Code::invalid, "listen: " + listen.error().what};
  c.address = {listen->host, listen->port};
  TRY(read_token(c.token_file, c.access.state_token));
  TRY(read_token(c.events_token_file, c.access.events_token));
  TRY(read_token(c.lake_token_file, c.lake_token));
  TRY(read_token(c.proxy_secret_file, c.access.proxy_secret));
  if (const std::string& secret = c.access.proxy_secret; !secret.empty()) {
    if (secret.find(':') != std::string::npos || secret == c.access.state_token || secret == c.access.events_token)
      return Error{Code::invalid, "proxy_secret_file: expected a secret that has no colon and differs from the tokens"};
    c.access.logins = true;
  }
  const bool tokens = !c.token_file.empty() || !c.events_token_file.empty(), tls = !c.server.certificate_file.empty();
  if (tokens && c.access.state_token == c.access.events_token)
    return Error{Code::invalid,
                 "token_file and events_token_file: expected different tokens; for one, give only the second"};
  if (tls == c.server.key_file.empty())
    return Error{Code::invalid, "expected both certificate_file and key_file, or neither"};
  if (text::is_loopback(c.address.host) || (tls && !c.access.is_open())) return Ok{};
  return Error{Code::invalid,
               fmt::format("listen: other machines can reach {}, so the console needs --certificate-file, "
                           "--key-file and --token-file or --logins; or keep it on loopback and use ssh -L",
                           c.listen)};
}

Status resolve_addresses(ConsoleConfig& c) {
  c.cluster.brokers = joined(c.brokers);
  const auto cluster = TAKE(cluster_options(c.cluster));
  const auto workers = TAKE(parse_addresses("workers", joined(c.workers)));
  if (c.access.logins && !cluster.security.login)
    return Error{Code::invalid, "logins: passwords are checked by the brokers, so kafka_config needs a SASL login"};
  c.watch.cluster = cluster;
  c.watch.workers = workers;
  return Ok{};
}

int serve(ConsoleConfig& c) {
  ::mallopt(M_ARENA_MAX, 2);  // else each thread keeps the memory of its largest answer
  io::Loop loop;
  loop.on_stop_signal([&loop] { loop.stop(); });
  for (const std::string& warning : c.watch.cluster.security.warnings) LOG(warning, "{}", warning);
  const Watcher watcher(c.watch);
  Cluster trail(c.watch.cluster);
  audit::Recorder recorder(
      "console", [&trail](const std::vector<std::string>& records) { return write_trail(trail, records); },
      followers_max);
  c.access.sessions_folder = sessions_folder_of(c.access.sessions_folder);
  Access access(c.access, c.watch.cluster, recorder);
  ConsoleState state{watcher, access, c.name, c.lake_token};
  if (access.takes_people()) state.keys.share_through(c.watch.cluster);
  Api api(state, recorder);
  c.server.headers = {
      {"Content-Security-Policy", content_policy}, {"Cache-Control", "no-store"}, {"Referrer-Policy", "no-referrer"}};
  http::Server server(c.server);
  server.assets(web_assets());
  http::serve_health(server, watcher.readiness());
  for (const char* path : {"/metrics", "/api/v1/*"})
    server.get(path, [&api](const http::Request& request) { return api.answer(request); });
  server.post("/api/v1/acts/*", [&api](const http::Request& request) { return api.answer(request); });
  server.post("/api/v1/login", [&access](const http::Request& request) { return access.log_in(request); });
  server.post("/api/v1/logout", [&access](const http::Request& request) { return access.log_out(request); });
  server.post("/api/v1/resume", [&access](const http::Request& request) { return access.resume(request); });
  if (const Status started = server.start(c.address.host, c.address.port); !started) {
    LOG(error, "{}", started.error().what);
    return started.error().code == Code::invalid ? config::exit_bad_config : 1;
  }
  LOG(info, "serving {}://{}/", c.server.key_file.empty() ? "http" : "https",
      address_text({c.address.host, server.port()}));
  loop.run();
  state.arrivals.stop();
  return 0;
}

}  // namespace

int run_console(int argc, const char* const* argv) {
  ConsoleConfig c;
  config::Settings settings(
      {"edgelog console",
       "Serves a web page of sites, topics and consumers, and their Prometheus metrics.",
       {"edgelog console --brokers 127.0.0.1:9092",
        "edgelog console --listen 0.0.0.0:8090 --certificate-file server.pem --key-file server.key "
        "--token-file state.token"}});
  add_settings(settings, c);
  settings.check([&c] { return resolve_access(c); });
  settings.check([&c] { return resolve_addresses(c); });
  if (const auto code = settings.start(argc, argv)) return *code;
  return serve(c);
}

}  // namespace edgelog::ops::console
