#include "watch/watch.h"

#include <curl/curl.h>
#include <malloc.h>
#include <unistd.h>

#include <filesystem>
#include <set>
#include <thread>

#include "common/base/log.h"
#include "common/config/settings.h"
#include "common/io/process.h"
#include "common/worker/pause.h"
#include "ops/adapters/machine.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/options.h"
#include "ops/model/format.h"
#include "watch/board.h"
#include "watch/sweeping.h"

namespace edgelog::ops::watch {
namespace {

constexpr const char* packaged_file = "/etc/edgelog/watch.toml";
constexpr const char* notify_sample = R"(# Where alerts go. Write one table for each destination.
# [[notify]]
# url = "smtps://mail.example.org"   # smtp://HOST:587 for STARTTLS; https://... for a webhook
# url_file = "hook.url"              # instead of url, where that is a secret
# to = ["ops@example.org"]           # for mail
# from = "edgelog@example.org"       # default: user, else the first of `to`
# user = "edgelog@example.org"       # default for mail: from. Without one, a webhook gets the password as a bearer token
# password_file = "smtp.password"
# token_command = "/etc/edgelog/watch/token.sh"   # instead of password_file: prints an OAuth token for each message
# ca_file = "mail-ca.pem"            # default: the system's CAs
# format = "ntfy"                    # default: by the URL. json, slack, mattermost, teams, google-chat, discord, ntfy, alertmanager
# labels = { region = "north" }      # only the sites with these labels; default: all, and the pipeline itself
# level = "alarm"                    # only this and above: warning (the default), critical, alarm; or by class: today, danger
# personal = true                    # messages have all fields but secrets, such as who was involved; default: only the alarm and readings
# reminders = true                   # repeat urgent alarms until somebody takes them; default: only to mail and chat
)";

struct WatchSettings {
  WatchConfig config;
  ClusterSettings cluster{.timeout = seconds(5)};
  std::vector<std::string> brokers, workers;
  std::string admin = "127.0.0.1:8091";
  config::Endpoint admin_address;
};

std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "edgelog";
}

Status read_destinations(const config::Table& root, std::vector<Destination>& destinations) {
  constexpr std::size_t destinations_max = 64;
  std::set<std::string> ids;
  for (const config::Table& table : root.tables("notify")) {
    const Destination& added = destinations.emplace_back(read_destination(table));
    if (!ids.insert(added.audience.id).second) table.refuse(added.mail ? "to" : "url", "each destination only once");
  }
  if (destinations.size() > destinations_max) root.refuse("notify", "at most 64 destinations");
  const bool has_operators =
      std::ranges::any_of(destinations, [](const Destination& one) { return one.audience.labels.empty(); });
  for (Destination& one : destinations) one.audience.is_last_resort = !has_operators;
  return Ok{};
}

Status resolve(WatchSettings& w) {
  const auto admin = config::parse_endpoint(w.admin);
  if (!admin) return Error{Code::invalid, "admin: " + admin.error().what};
  w.cluster.brokers = joined(w.brokers);
  const auto cluster = TAKE(cluster_options(w.cluster));
  const auto workers = TAKE(parse_addresses("workers", joined(w.workers)));
  if (!w.config.ping_url.empty() && !is_web_url(w.config.ping_url))
    return Error{Code::invalid, "ping_url: expected a URL that begins with https:// or http://"};
  std::string& console = w.config.console_url;
  while (console.ends_with('/')) console.pop_back();
  if (!console.empty() &&
      (!is_web_url(console) || std::ranges::any_of(console, [](char c) { return c <= ' ' || c == '#'; })))
    return Error{Code::invalid, "console_url: expected a URL that begins with https:// or http://, or \"\""};
  w.admin_address = *admin;
  w.config.cluster = cluster;
  w.config.workers = workers;
  if (w.config.name.empty()) w.config.name = host_name();
  return Ok{};
}

// Returns the exit code if the program shall not go on.
std::optional<int> read_watch_settings(config::Program program, int argc, const char* const* argv, WatchSettings& w) {
  ::curl_global_init(CURL_GLOBAL_DEFAULT);
  worker::watch_for_pause(argc, argv);
  config::Settings s(std::move(program));
  s.add("brokers", w.brokers, "host:port of brokers; empty: $EDGELOG_BROKERS, else 127.0.0.1:9092",
        "as for the other commands");
  s.add("kafka_config", w.cluster.kafka_config, "a TOML file whose [kafka] table has TLS and login for the brokers",
        "programs can share one");
  s.add("admin", w.admin, "host:port of /healthz, /readyz and /metrics", "loopback: safe by default");
  s.add("name", w.config.name, "is in the subject of each message, such as \"production\"", "empty: the host's name");
  s.add("workers", w.workers, "admin host:port of each edgelog-connect and edgelog-streams",
        "the log does not know them");
  s.add("alert_after", w.config.alert_after, "how long a fault must last, or be gone, before a message tells of it",
        "restarts and short outages wake nobody")
      .range = {seconds(1).value(), seconds(86'400).value()};
  s.add("ping_url", w.config.ping_url, "is fetched each minute while alerts work, for a service that notices its end",
        "a dead server cannot tell of itself");
  s.add("console_url", w.config.console_url,
        "where the readers of a message open the console; empty: messages have no link",
        "the address of a new server's console");
  s.nested(notify_sample, [&w](const config::Table& root) { return read_destinations(root, w.config.destinations); });
  s.check([&w] { return resolve(w); });
  return s.start(argc, argv);
}

void list_metrics(MetricList& metrics, const Board& board) {
  metrics.add("edgelog_watch_events_total", "Events that were read.", board.events);
  metrics.add("edgelog_watch_messages_total", "Messages that a destination has taken.", board.messages);
  metrics.add("edgelog_watch_devices", "Devices that this instance watches.", board.devices);
  metrics.add({"edgelog_watch_active", "1 if this instance is the active one.", {}, false, [&board] {
                 return board.term() > 0 ? 1.0 : 0.0;
               }});
}

int serve_watch(const WatchSettings& w) {
  ::mallopt(M_ARENA_MAX, 1);  // else each thread keeps the memory of its busiest moment
  const io::Signals signals{SIGINT, SIGTERM};
  for (const std::string& warning : w.config.cluster.security.warnings) LOG(warning, "{}", warning);
  if (w.config.destinations.empty()) LOG(warning, "there is no [[notify]] table, so no alert is sent anywhere");
  Board board;
  board.readiness.set("election", not_elected_yet);
  board.readiness.set("start", "it has not read the open alerts yet");
  MetricList metrics;
  list_metrics(metrics, board);
  http::Admin admin(metrics, board.readiness);
  if (const Status started = admin.start(w.admin_address.host, w.admin_address.port); !started) {
    LOG(error, "{}", started.error().what);
    return started.error().code == Code::invalid ? config::exit_bad_config : 1;
  }
  std::atomic<int> running = 5;
  for (const auto work : {stand_for_election, survey_pipeline, send_alerts, track_devices, sweep_erased_events})
    std::thread([&, work] {
      work(w.config, board);
      --running;
    }).detach();
  while (signals.wait(seconds(3600)) < 0) {
  }
  // A thread may be waiting for a dead broker. Whatever it has not written is done again after the next start.
  // People would notice a repeated message, so that gets as much time as a container's stop allows.
  board.stopping = true;
  const Instant asked = io::boottime_now();
  while (running > 0 && io::boottime_now() - asked < seconds(board.has_unmarked_messages ? 8 : 2))
    signals.wait(milliseconds(50));
  std::_Exit(0);
}

}  // namespace

int run_watch(int argc, const char* const* argv) {
  WatchSettings w;
  const auto code = read_watch_settings(
      {"edgelog watch",
       "Keeps the list of devices, and sends alarms and faults by mail, to chat services or to a webhook.",
       {"edgelog watch --config /etc/edgelog/watch.toml", "edgelog watch --print-config > watch.toml"}},
      argc, argv, w);
  return code ? *code : serve_watch(w);
}

int run_alert_test(int argc, const char* const* argv) {
  std::vector<const char*> words(argv, argv + argc);
  const auto names_file = [](std::string_view word) { return word.starts_with("--config"); };
  if (std::error_code ignored;
      std::ranges::none_of(words, names_file) && std::filesystem::exists(packaged_file, ignored))
    words.insert(words.end(), {"--config", packaged_file});
  // Root can read a password file that the service cannot, and would pass a test that the service fails.
  const auto is_packaged = [](std::string_view word) {
    return word == packaged_file || word == fmt::format("--config={}", packaged_file);
  };
  const auto user = std::ranges::any_of(words, is_packaged) ? become_user_of("edgelog-watch") : std::string();
  if (!user) {
    tell("edgelog: " + user.error().what);
    return 1;
  }
  WatchSettings w;
  const auto code = read_watch_settings(
      {"edgelog alert test",
       "Sends a message to each destination in the settings of `edgelog watch`, by default /etc/edgelog/watch.toml.",
       {"sudo edgelog alert test", "edgelog alert test --config watch.toml"}},
      static_cast<int>(words.size()), words.data(), w);
  if (code == config::exit_bad_config && !user->empty())
    tell(
        fmt::format("edgelog: like the service, this test runs as the user {0}. To let it read a file: "
                    "sudo chgrp {0} FILE; sudo chmod 640 FILE",
                    *user));
  if (code) return *code;
  if (w.config.destinations.empty()) {
    tell(
        "edgelog: there is no destination: add a [[notify]] table to the file that --config names; "
        "`edgelog watch --print-config` shows one");
    return config::exit_bad_config;
  }
  if (worker::is_paused()) {
    tell(fmt::format("edgelog: nothing was sent: this server is {}", worker::pause_reason));
    return 1;
  }
  int exit_code = 0;
  for (const Destination& destination : w.config.destinations) {
    const auto sent = deliver(destination, test_message(w.config.sender()));
    if (!sent.refusal) print_line("Sent to " + joined(sent.reached));
    const std::string& problem = sent.refusal ? sent.refusal->what : sent.problem;
    if (problem.empty()) continue;
    tell("edgelog: " + problem);
    exit_code = 1;
  }
  return exit_code;
}

}  // namespace edgelog::ops::watch
