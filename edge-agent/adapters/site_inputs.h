#pragma once
// The agent's open inputs. While it runs, their mappings and filters can change and subscribers can come and go, first
// on trial and then for good. No connection is closed for that. Loop thread.
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/command_outlet.h"
#include "edge-agent/adapters/inputs/stdin_input.h"
#include "edge-agent/adapters/inputs/topic_probe.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/adapters/site_coverage.h"
#include "edge-agent/adapters/status_board.h"

namespace edgelog::agent {

class SiteInputs {
 public:
  struct Ports {
    io::Loop& loop;
    Driver& driver;
    StatusBoard& board;
    std::function<void()> stdin_ended;
  };
  // `config` outlives this object; only open_outlet() reads its inputs.
  SiteInputs(const AgentConfig& config, Ports ports);

  void open(std::vector<InputConfig> inputs, const InputRows& rows);
  Status start();
  void stop();           // they take nothing more
  void tend();           // about once a second
  void leave_devices();  // Call it repeatedly after stop(), once no command needs the proxies any more.
  bool idle() const;
  // As SiteCoverage::page().
  std::string coverage_page(bool connected) { return coverage_ ? coverage_->page(connected) : ""; }
  std::string box() const { return coverage_ ? coverage_->box() : ""; }
  const StdinInput* stdin_input() const;
  const Intake* intake(std::string_view name) const;
  std::vector<const Intake*> intakes() const;
  MqttProxy* proxy(std::string_view name);  // null: no input of this name is one
  // Hands out each topic of which an input of a managed site has stored its first event since the last call.
  void take_new_topics(const std::function<void(const std::string& input, const std::string& topic)>& take);

  // The way for commands to the devices of an MQTT input of the site's own file.
  std::unique_ptr<CommandOutlet> open_outlet(const std::string& name, CommandOutlet::Handlers handlers);

  // Inputs that `next` lacks, and the old subscriptions, stay until the trial has been passed.
  void begin_trial(const std::vector<InputConfig>& next);
  // Applies MappingTrial::allow_loss() to the trial that has just begun.
  void allow_loss();
  // The first failure and refusal of all inputs. A refusal counts only for a changed input that has mapped nothing.
  TrialResult trial_result() const;
  void end_trial(bool keep);

 private:
  enum class Fate : std::uint8_t { stays, comes, goes, closing };
  struct Input {
    Input(IntakeOptions options, Mapping mapping, Driver& driver, ParseJson parse)
        : intake(std::move(options), std::move(mapping), driver, std::move(parse)) {}
    Intake intake;
    Fate fate = Fate::stays;
    std::string mapping_source;                       // InputConfig's, outside a trial
    std::string tried_source;                         // and in it
    std::vector<std::string> filters, tried_filters;  // of a subscriber
    std::string server;                               // its address
    std::unique_ptr<OpenInput> open;
    MqttInput* mqtt = nullptr;   // of `open`, if it is a subscriber
    MqttProxy* proxy = nullptr;  // likewise
  };

  Input& open(InputConfig config, const std::string& identity);
  OwnSubscription own_subscription(const std::string& server, std::string_view topic);
  void share_topics();
  void add_on_trial(const InputConfig& config);
  void try_on(Input& input, const InputConfig& config);
  void close(Input& input);
  void watch_inputs(SiteCoverage& input_coverage);

  const AgentConfig& config_;
  const Ports ports_;
  JsonParser parser_;
  SessionNotes notes_;
  std::optional<SiteCoverage> coverage_;  // An import from standard input listens to nobody, and has none.
  std::size_t recent_bytes_ = 0;          // for each input
  bool started_ = false;
  std::list<Input> inputs_;
};

// What a subscriber subscribes to.
std::vector<std::string> filters_of(const InputConfig& input);
io::MqttOptions mqtt_server_of(const InputConfig& input, const std::string& agent, const Intake& intake);
std::string server_name_of(const InputConfig& input);  // It is the same for all names of this machine.

}  // namespace edgelog::agent
