// edgelog-agent: takes events at the edge, keeps them in a durable log, and carries them to the cloud's log
// exactly once. This file joins settings, core, log, uplink and inputs; it decides nothing.
#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <memory>
#include <utility>

#include "common/base/log.h"
#include "common/http/message.h"
#include "common/io/process.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/drain.h"
#include "edge-agent/adapters/enrolment/enrol_command.h"
#include "edge-agent/adapters/enrolment/renewal.h"
#include "edge-agent/adapters/enrolment/site_proxy.h"
#include "edge-agent/adapters/inputs/http_input.h"
#include "edge-agent/adapters/inputs/mqtt_input.h"
#include "edge-agent/adapters/inputs/mqtt_proxy.h"
#include "edge-agent/adapters/inputs/socket_input.h"
#include "edge-agent/adapters/inputs/stdin_input.h"
#include "edge-agent/adapters/inputs/topic_probe.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/adapters/log/data_folder.h"
#include "edge-agent/adapters/log/sqlite_log.h"
#include "edge-agent/adapters/status_board.h"
#include "edge-agent/adapters/try_command.h"
#include "edge-agent/manage/reporter.h"

namespace edgelog::agent {
namespace {

constexpr const char* version = EDGELOG_VERSION;
constexpr int exit_log_failed = 70;  // the log could not be read or written: what is on disk decides, after a restart
constexpr int exit_in_use = 75;      // EX_TEMPFAIL: another process has the data folder
constexpr std::int64_t log_reserve_bytes = std::int64_t{8} << 20;  // more than the WAL and a round take
constexpr Duration refresh_period = seconds(1), stop_patience = seconds(5);

Moment moment_now() { return {io::boottime_now(), io::wall_now()}; }

// Rounds of half a megabyte come and go: what is freed goes back at once, and threads share their heaps.
void keep_memory_small() {
  mallopt(M_ARENA_MAX, 2);
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
  mallopt(M_TRIM_THRESHOLD, 128 << 10);
}

Remarks remarks_of(const http::Readiness& readiness) {
  Remarks all;
  for (auto& [subject, text] : readiness.reasons()) all.problems.push_back({std::move(subject), std::move(text)});
  for (const auto& [subject, texts] : readiness.notes())
    for (const std::string& text : texts) all.notes.push_back({subject, text});
  return all;
}

class AgentProcess {
 public:
  explicit AgentProcess(AgentConfig config)
      : config_(std::move(config)),
        parser_(static_cast<std::size_t>(config_.message_bytes_max.value()) + list_growth_bytes_max) {}

  int run() {
    if (auto status = open(); !status) {
      LOG(error, "{}", status.error().what);
      const Code code = status.error().code;
      if (log_failed_) return exit_log_failed;
      return code == Code::invalid ? config::exit_bad_config : code == Code::locked ? exit_in_use : EXIT_FAILURE;
    }
    loop_.on_stop_signal([this] { stop(); });
    uplink_->start(*driver_);
    for (auto& input : mqtt_inputs_) input->start();
    if (auto status = start_listeners(); !status) {
      LOG(error, "{}", status.error().what);
      return EXIT_FAILURE;
    }
    if (stdin_input_) stdin_input_->start();
    tick();
    driver_->settle();
    loop_.run();
    const bool complete = !drain_ || drain_->report();
    return complete && !(stdin_input_ && stdin_input_->failed()) ? EXIT_SUCCESS : EXIT_FAILURE;
  }

 private:
  Status start_listeners() {
    for (auto& input : socket_inputs_) TRY(input->start());
    for (auto& input : http_inputs_) TRY(input->start());
    for (auto& proxy : proxies_) TRY(proxy->start());
    return Ok{};
  }

  Status open() {
    auto folder = DataFolder::open(config_.data);
    if (!folder) return std::move(folder).error();
    folder_ = std::make_unique<DataFolder>(std::move(*folder));
    LogOptions options;
    options.path = config_.data + "/agent.db";
    options.agent = config_.id;
    if (config_.compression == "zstd") options.codec = record::Codec::zstd;
    options.writes_sectors = true;
    options.reserve_bytes = log_reserve_bytes;
    auto opened = SqliteLog::open(
        options, [this](std::function<void()> work) { loop_.post(std::move(work)); },
        [](const Error& error) {
          LOG(error, "local log failed; stopping: {}", error.what);
          std::_Exit(exit_log_failed);
        });
    if (!opened) {
      log_failed_ = opened.error().code == Code::io;
      return std::move(opened).error();
    }
    log_ = std::move(opened->log);
    if (auto named = folder_->sync_names(); !named) {
      log_failed_ = true;
      return named;
    }
    io::MqttOptions uplink;
    uplink.user = config_.uplink_user;
    uplink.password = config_.uplink_password;
    uplink.keep_alive = config_.uplink_keep_alive;
    uplink.tls = config_.uplink_tls;
    uplink.proxy = config_.proxy;
    uplink_ = std::make_unique<MqttUplink>(loop_, uplink, config_.servers, config_.id);
    if (!config_.uplink_enrol.empty())
      renewal_ = std::make_unique<Renewal>(
          RenewalOptions{config_.data, uplink.tls, config_.uplink_enrol, config_.uplink_servers, config_.proxy},
          io::random_seed());
    wake_ = std::make_unique<io::Alarm>(loop_, [this] { driver_->wake(); });
    const std::vector<BirthRow> births = std::move(opened->persisted.births);
    driver_ =
        std::make_unique<Driver>(config_.core, std::move(opened->persisted), io::random_seed(), opened->lost, version,
                                 DriverPorts{*log_, *uplink_, moment_now, [this](Instant at) { wake_->wake_at(at); }});
    board_ = std::make_unique<StatusBoard>(config_.id, version, *driver_, *log_, *uplink_);
    reporter_ = std::make_unique<Reporter>(*driver_, version, config_.site, io::random_seed());
    driver_->on_document([this](uplink::Carried document) {
      if (document.kind == uplink::Document::report_request) reporter_->send();
    });
    for (InputConfig& input : config_.inputs) open_input(input);
    for (Intake& intake : intakes_) intake.restore(births);
    const config::Endpoint& admin = config_.admin_endpoint;
    if (auto status = board_->start(admin.host, admin.port); !status) return status;
    LOG(info, "agent {} is ready; status page: http://{}:{}/", config_.id, admin.host, board_->port());
    return Ok{};
  }

  io::MqttOptions server_of(const InputConfig& input) const {
    return {.host = input.host,
            .port = input.port,
            .client_id = config_.id + "-" + input.name,
            .user = input.user,
            .password = input.password,
            .tls = input.server_tls};
  }

  void open_input(InputConfig& input) {
    Intake& intake = intakes_.emplace_back(
        IntakeOptions{input.name, config_.site, config_.id, static_cast<std::size_t>(config_.message_bytes_max.value()),
                      config_.dead_letters, input.kind == "mqtt"},
        std::move(input.mapping), *driver_,
        [this](Bytes document, JsonObject& out) { return parser_.parse(document, out); });
    if (input.kind == "mqtt-proxy") return open_proxy(input, intake);
    if (input.kind == "http")
      return board_->add(intake,
                         *http_inputs_.emplace_back(std::make_unique<HttpInput>(loop_, input.http, intake, *driver_)));
    const MqttInput* mqtt = nullptr;
    if (input.kind == "mqtt") {
      const MqttInputOptions options{server_of(input), input.filters, input.session_expiry};
      topic_probes_.push_back(std::make_unique<TopicProbe>(loop_, options.server, intake));
      mqtt = mqtt_inputs_.emplace_back(std::make_unique<MqttInput>(loop_, options, session_notes_, intake, *driver_))
                 .get();
    } else if (input.kind == "stdin") {
      stdin_input_ = std::make_unique<StdinInput>(loop_, intake, *driver_, [this] {
        if (drain_) drain_->begin();
      });
      if (config_.inputs.size() == 1)
        drain_ = std::make_unique<Drain>(loop_, *driver_, *uplink_, *stdin_input_, config_.drain, [this] { stop(); });
    }
    if (input.kind == "socket")
      socket_inputs_.push_back(std::make_unique<SocketInput>(loop_, input.path, intake, *driver_));
    board_->add(intake, mqtt);
  }

  void open_proxy(const InputConfig& input, Intake& intake) {
    constexpr std::uint64_t other_files = 200, files_per_device = 2;
    MqttProxyOptions options;
    options.host = input.listen.host;
    options.port = input.listen.port;
    options.tls = input.listen_tls;
    options.check_access = input.check_access;
    options.store.bridged_path = config_.data + "/bridged-" + input.name + ".txt";
    options.server = server_of(input);
    const std::uint64_t files = io::raise_open_files_limit();
    options.connections_max =
        std::min(options.connections_max, (std::max(files, 2 * other_files) - other_files) / files_per_device);
    board_->add(intake, *proxies_.emplace_back(std::make_unique<MqttProxy>(loop_, options, intake, *driver_)));
  }

  void tick() {
    driver_->tend();
    for (auto& probe : topic_probes_) probe->tend(io::boottime_now());
    if (renewal_) tend_renewal();
    board_->refresh();
    if (!stopping_) reporter_->observe(remarks_of(board_->readiness()), uplink_->connected());
    const Instant now = io::boottime_now();
    if (stopping_) driver_->hurry();  // deletions do not linger beyond a stop
    if (stopping_ && (is_quiet() || now >= give_up_)) return loop_.stop();
    ticker_.wake_at(now + (stopping_ ? milliseconds(20) : refresh_period));
  }

  void tend_renewal() {
    renewal_->tend(io::boottime_now(), uplink_->connected());
    board_->show_renewal(renewal_->trouble());
    if (renewal_->servers() == config_.uplink_servers) return;
    const auto servers = parse_servers(renewal_->servers(), "", static_cast<std::uint16_t>(config_.uplink_port));
    if (servers && uplink_->use_servers(*servers)) config_.uplink_servers = renewal_->servers();
  }

  bool is_quiet() const {
    return driver_->core().all_durable() &&
           std::all_of(proxies_.begin(), proxies_.end(), [](const auto& proxy) { return proxy->idle(); });
  }

  // Takes nothing more, and leaves once what was taken is durable.
  void stop() {
    if (stopping_) return;
    stopping_ = true;
    give_up_ = io::boottime_now() + stop_patience;
    for (auto& input : mqtt_inputs_) input->stop();
    for (auto& input : socket_inputs_) input->stop();
    for (auto& proxy : proxies_) proxy->stop();
    for (auto& input : http_inputs_) input->stop();
    if (stdin_input_) stdin_input_->stop();
    driver_->publish_heartbeat();  // edgelog.fleet keeps the last one
    uplink_->say_goodbye();
    ticker_.wake_at(io::boottime_now());
  }

  AgentConfig config_;
  io::Loop loop_;
  std::unique_ptr<DataFolder> folder_;
  JsonParser parser_;
  std::unique_ptr<SqliteLog> log_;
  std::unique_ptr<MqttUplink> uplink_;
  std::unique_ptr<Renewal> renewal_;
  std::unique_ptr<io::Alarm> wake_;
  std::unique_ptr<Driver> driver_;
  std::unique_ptr<Reporter> reporter_;
  std::deque<Intake> intakes_;
  SessionNotes session_notes_{config_.data + "/mqtt-sessions.json"};
  std::vector<std::unique_ptr<MqttInput>> mqtt_inputs_;
  std::vector<std::unique_ptr<TopicProbe>> topic_probes_;
  std::unique_ptr<StdinInput> stdin_input_;
  std::unique_ptr<Drain> drain_;
  std::vector<std::unique_ptr<SocketInput>> socket_inputs_;
  std::vector<std::unique_ptr<MqttProxy>> proxies_;
  std::vector<std::unique_ptr<HttpInput>> http_inputs_;
  std::unique_ptr<StatusBoard> board_;  // its thread reads the counters of all above: it goes first
  io::Alarm ticker_{loop_, [this] { tick(); }};
  Instant give_up_ = never;
  bool stopping_ = false, log_failed_ = false;
};

}  // namespace
}  // namespace edgelog::agent

int main(int argc, char** argv) {
  using namespace edgelog;
  if (argc > 1 && std::string_view(argv[1]) == "try") return agent::run_try_command(argc - 1, argv + 1);
  if (argc > 1 && std::string_view(argv[1]) == "enrol") return agent::run_enrol_command(argc - 1, argv + 1);
  agent::keep_memory_small();
  agent::AgentConfig config;
  config::Settings settings(
      {"edgelog-agent",
       "Takes events from devices, keeps them in a durable log, and carries them to the cloud's log "
       "exactly once.",
       {"sudo edgelog-agent enrol EL1-...", "edgelog-agent --config agent.toml",
        "edgelog-agent --id edge-1 --stdin json --drain 5m < events.jsonl",
        "mosquitto_sub -v -t '#' | edgelog-agent try --mapping zigbee2mqtt-2"}});
  agent::describe_settings(settings, config);
  if (const auto code = settings.start(argc, argv)) return *code;
  agent::hide_proxy_variables();
  const int code = agent::AgentProcess(std::move(config)).run();
  if (agent::Renewal::has_thread()) std::_Exit(code);  // exit() would take OpenSSL away from it
  return code;
}
