// edgelog-agent: takes events at the edge, keeps them in a durable log, and carries them to the cloud's log
// exactly once. This file joins settings, core, log, uplink and inputs; it decides nothing.
#include <malloc.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <utility>

#include "common/base/log.h"
#include "common/config/nearest.h"
#include "common/http/message.h"
#include "common/io/process.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/buffer_size.h"
#include "edge-agent/adapters/drain.h"
#include "edge-agent/adapters/enrolment/enrol_command.h"
#include "edge-agent/adapters/enrolment/former_server.h"
#include "edge-agent/adapters/enrolment/listen_command.h"
#include "edge-agent/adapters/enrolment/manage_command.h"
#include "edge-agent/adapters/enrolment/renewal.h"
#include "edge-agent/adapters/enrolment/site_proxy.h"
#include "edge-agent/adapters/enrolment/subscribe_command.h"
#include "edge-agent/adapters/log/acknowledgement_file.h"
#include "edge-agent/adapters/log/data_folder.h"
#include "edge-agent/adapters/log/disk_budget.h"
#include "edge-agent/adapters/log/sqlite_log.h"
#include "edge-agent/adapters/site_commands.h"
#include "edge-agent/adapters/status_board.h"
#include "edge-agent/adapters/storage.h"
#include "edge-agent/adapters/system_clock.h"
#include "edge-agent/adapters/try_command.h"
#include "edge-agent/manage/liaison.h"
#include "edge-agent/upgrade/adapters/launcher.h"
#include "edge-agent/upgrade/adapters/program.h"
#include "edge-agent/upgrade/adapters/upgrades_command.h"

namespace edgelog::agent {
namespace {

constexpr const char* compiled_version = EDGELOG_VERSION;
constexpr int exit_log_failed = 70;  // the log could not be read or written: what is on disk decides, after a restart
constexpr int exit_in_use = 75;      // EX_TEMPFAIL: another process has the data folder
constexpr Duration refresh_period = seconds(1), stop_patience = seconds(5);

// Rounds of half a megabyte come and go: what is freed goes back at once, and threads share their heaps.
void keep_memory_small() {
  mallopt(M_ARENA_MAX, 2);
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
  mallopt(M_TRIM_THRESHOLD, 128 << 10);
}

// True if `word` is close to a command, which this names. The parser of flags refuses all other words.
bool suggest_command(const std::string& word) {
  if (word.starts_with('-')) return false;
  const std::string advice = config::did_you_mean(word, {"enrol", "listen", "manage", "subscribe", "try", "upgrades"});
  if (advice.empty()) return false;
  std::fputs(("edgelog-agent: \"" + word + "\" is no command" + advice + "\n").c_str(), stderr);
  return true;
}

class AgentProcess {
 public:
  AgentProcess(AgentConfig config, Program program) : config_(std::move(config)), program_(std::move(program)) {}

  int run() {
    if (auto status = open(); !status) {
      LOG(error, "{}", status.error().what);
      const Code code = status.error().code;
      if (log_failed_) return exit_log_failed;
      return code == Code::invalid ? config::exit_bad_config : code == Code::locked ? exit_in_use : EXIT_FAILURE;
    }
    loop_.on_stop_signal([this] { stop(); });
    uplink_->start(*driver_);
    if (auto status = inputs_->start(); !status) {
      LOG(error, "{}", status.error().what);
      return EXIT_FAILURE;
    }
    LOG(info, "agent {} is ready; status page: http://{}:{}/", config_.id, config_.admin_endpoint.host, board_->port());
    tick();
    driver_->settle();
    loop_.run();
    const bool complete = !drain_ || drain_->report();
    const StdinInput* const lines = inputs_->stdin_input();
    return complete && (lines == nullptr || !lines->failed()) ? EXIT_SUCCESS : EXIT_FAILURE;
  }

 private:
  Status open() {
    auto folder = DataFolder::open(config_.data);
    if (!folder) return std::move(folder).error();
    folder_ = std::make_unique<DataFolder>(std::move(*folder));
    if (config_.log_bytes_max.value() == 0)
      config_.core.log_bytes_max = std::max(settle_buffer_bytes(config_.data, config_.core.log_bytes_max),
                                            messages_per_log_min * config_.message_bytes_max.value());
    auto plan = liaison_.first_plan();
    TRY(plan);
    LogOptions options;
    options.path = config_.data + "/agent.db";
    options.agent = config_.id;
    options.bytes_max = config_.core.log_bytes_max;
    if (config_.compression == "zstd") options.codec = record::Codec::zstd;
    options.metered = config_.link == "metered";
    options.writes_sectors = true;
    options.reserve_bytes = reserve_bytes_within(usable_bytes(config_.data).value_or(INT64_MAX));
    options.wal_bytes_max = wal_bytes_beside(options.reserve_bytes);
    options.program = program_.version;
    options.on_trial = program_.launch.role == upgrade::Role::trial || program_.launch.on_probation;
    options.takes_over = program_.launch.role == upgrade::Role::good && !options.on_trial;
    options.came_from = program_.launch.came_from;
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
    if (!uplink.tls.certificate_file.empty()) open_renewal();
    wake_ = std::make_unique<io::Alarm>(loop_, [this] { driver_->wake(); });
    const InputRows input_rows = std::move(opened->persisted.of_inputs);
    Config core = config_.core;
    core.streams = std::move(plan->streams);
    core.boot = boot_id();
    limit_linger(core, config_.data, program_.launch);
    const Medium medium = medium_of(config_.data);
    core.flash = config_.flash == "auto" ? medium == Medium::flash : config_.flash == "true";
    if (core.flash)
      LOG(info, "{} is on flash: committing 1 to 5 times a second, and doors and alarms at once", config_.data);
    acknowledgements_ = std::make_unique<AcknowledgementFile>(config_.data);
    opened->persisted.acknowledgements = acknowledgements_->read();
    const DriverPorts ports = driver_ports();
    const std::string& version = program_.version.number;
    driver_ =
        std::make_unique<Driver>(core, std::move(opened->persisted), io::random_seed(), opened->lost, version, ports);
    driver_->restore_dangers(input_rows);
    board_ = std::make_unique<StatusBoard>(config_.id, version, *driver_, *log_, *uplink_);
    if (medium == Medium::memory || medium == Medium::memory_overlay) board_->show_data_in_memory(config_.data);
    open_inputs(std::move(plan->inputs), input_rows);
    if (!config_.command_rules.empty()) open_commands(input_rows);
    const config::Endpoint& admin = config_.admin_endpoint;
    return board_->start(admin.host, admin.port);
  }

  DriverPorts driver_ports() {
    return {*log_,
            *uplink_,
            moment_now,
            [this](Instant at) { wake_->wake_at(at); },
            [this](const std::vector<Acknowledgement>& all) { acknowledgements_->write(all); },
            [this] { return read_former_server(config_.data); }};
  }

  void open_renewal() {
    RenewalOptions options{config_.data,           config_.uplink_tls, config_.uplink_enrol,
                           config_.uplink_servers, config_.proxy,      config_.manage.ca_file};
    renewal_ = std::make_unique<Renewal>(std::move(options), io::random_seed());
  }

  void open_inputs(std::vector<InputConfig> inputs, const InputRows& rows) {
    const auto stdin_ended = [this] {
      if (drain_) drain_->begin();
    };
    inputs_ = std::make_unique<SiteInputs>(config_, SiteInputs::Ports{loop_, *driver_, *board_, stdin_ended});
    inputs_->open(std::move(inputs), rows);
    if (const StdinInput* lines = inputs_->stdin_input(); lines != nullptr && config_.inputs.size() == 1)
      drain_ = std::make_unique<Drain>(loop_, *driver_, *uplink_, *lines, config_.drain, [this] { stop(); });
    liaison_.start({*inputs_, *driver_, *board_, loop_, [this] { stop(); }});
  }

  void open_commands(const InputRows& rows) {
    commands_ = std::make_unique<SiteCommands>(
        commands::Settings{config_.id, config_.site, config_.command_rules, config_.command_rate, config_.core.pulse},
        rows, io::random_seed(),
        SiteCommands::Ports{*driver_, [this](Instant at) { commands_due_.wake_at(at); },
                            std::bind_front(&SiteInputs::open_outlet, inputs_.get())});
    board_->add(commands_->metrics());
    board_->show_commands(commands_->problem());
  }

  void tick() {
    driver_->tend();
    inputs_->tend();
    if (commands_) {
      commands_->tick();
      board_->show_waiting_commands(commands_->held_up());
      board_->show_commands(commands_->problem());
    }
    if (renewal_) tend_renewal();
    board_->refresh();
    if (!stopping_) liaison_.tend(uplink_->connected());
    const Instant now = io::boottime_now();
    if (stopping_) driver_->hurry();  // deletions do not linger beyond a stop
    // A heartbeat or a poll during the stop tells the gateway that the site is back.
    if (stopping_) uplink_->say_goodbye();
    if (stopping_ && (!commands_ || commands_->idle())) inputs_->leave_devices();
    if (stopping_ && is_quiet()) acknowledgements_->remove();
    if (stopping_ && (is_quiet() || now >= give_up_)) return loop_.stop();
    ticker_.wake_at(now + (stopping_ ? milliseconds(20) : refresh_period));
  }

  void tend_renewal() {
    renewal_->tend(io::boottime_now(), uplink_->connected());
    board_->show_renewal(renewal_->problem(), renewal_->expiry_problem(driver_->core().best_time(moment_now())));
    if (renewal_->servers() == config_.uplink_servers) return;
    const auto servers = parse_servers(renewal_->servers(), "", static_cast<std::uint16_t>(config_.uplink_port));
    if (servers && uplink_->use_servers(*servers)) config_.uplink_servers = renewal_->servers();
  }

  bool is_quiet() const {
    return driver_->core().all_durable() && inputs_->idle() && (!commands_ || commands_->idle());
  }

  // Takes nothing more, and leaves once what was taken is durable.
  void stop() {
    if (stopping_) return;
    stopping_ = true;
    give_up_ = io::boottime_now() + stop_patience;
    if (commands_) commands_->stop();
    inputs_->stop();
    driver_->publish_heartbeat();  // edgelog.fleet keeps the last one
    uplink_->say_goodbye();
    ticker_.wake_at(io::boottime_now());
  }

  AgentConfig config_;
  const Program program_;
  io::Loop loop_;
  std::unique_ptr<DataFolder> folder_;
  std::unique_ptr<SqliteLog> log_;
  std::unique_ptr<AcknowledgementFile> acknowledgements_;
  std::unique_ptr<MqttUplink> uplink_;
  std::unique_ptr<Renewal> renewal_;
  std::unique_ptr<io::Alarm> wake_;
  std::unique_ptr<Driver> driver_;
  std::unique_ptr<SiteInputs> inputs_;
  std::unique_ptr<Drain> drain_;
  io::Alarm commands_due_{loop_, [this] { commands_->tick(); }};
  std::unique_ptr<SiteCommands> commands_;
  Liaison liaison_{config_, program_};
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
  if (argc > 1 && std::string_view(argv[1]) == "manage") return agent::run_manage_command(argc - 1, argv + 1);
  if (argc > 1 && std::string_view(argv[1]) == "listen") return agent::run_listen_command(argc - 1, argv + 1);
  if (argc > 1 && std::string_view(argv[1]) == "subscribe") return agent::run_subscribe_command(argc - 1, argv + 1);
  if (argc > 1 && std::string_view(argv[1]) == "upgrades")
    return upgrade::run_upgrades_command(argc - 1, argv + 1, agent::compiled_version);
  if (argc > 1 && agent::suggest_command(argv[1])) return config::exit_bad_config;
  agent::keep_memory_small();
  const fleet::Version version = upgrade::own_version(agent::compiled_version);
  const auto launched = upgrade::launch(argv, version);
  if (const int* code = std::get_if<int>(&launched)) return *code;
  agent::AgentConfig config;
  config::Settings settings(
      {"edgelog-agent",
       "Takes events from devices, keeps them in a durable log, and carries them to the cloud's log "
       "exactly once.",
       {"sudo edgelog-agent enrol EL1-...", "sudo edgelog-agent listen", "sudo edgelog-agent subscribe",
        "sudo edgelog-agent manage on", "sudo edgelog-agent upgrades on --key release.pub",
        "edgelog-agent --config agent.toml", "edgelog-agent --id edge-1 --stdin json --drain 5m < events.jsonl",
        "mosquitto_sub -v -t '#' | edgelog-agent try --mapping zigbee2mqtt"}});
  agent::describe_settings(settings, config);
  if (const auto code = settings.start(argc, argv)) return *code;
  if (const auto no_file = config::Document::empty("flags"); config.manage.enabled)
    config.printed = settings.sample(&no_file);
  agent::hide_proxy_variables();
  const int code = agent::AgentProcess(std::move(config), {version, std::get<upgrade::Launch>(launched)}).run();
  // exit() would take OpenSSL away from a thread that renews or unpacks.
  if (agent::Renewal::has_thread() || !std::get<upgrade::Launch>(launched).key.empty()) std::_Exit(code);
  return code;
}
