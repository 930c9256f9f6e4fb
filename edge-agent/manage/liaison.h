#pragma once
// All that the agent has to do with its operators: its report, upgrades, and at a managed site their orders and
// questions. Loop thread.
#include <map>
#include <optional>
#include <string>

#include "edge-agent/manage/changed_keys.h"
#include "edge-agent/manage/orders.h"
#include "edge-agent/manage/questions.h"
#include "edge-agent/manage/reporter.h"
#include "edge-agent/manage/upgrades.h"

namespace edgelog::agent {

class Liaison {
 public:
  // Both arguments outlive this object.
  Liaison(AgentConfig& own, const Program& program);

  // What the agent starts with. Call it once, before the log is opened. It fails only on trial: see changed_keys.h.
  Result<Plan> first_plan();
  struct Ports {
    SiteInputs& inputs;
    Driver& driver;
    StatusBoard& board;
    io::Loop& loop;
    std::function<void()> stop;  // The launcher asks for it.
  };
  // The inputs are open, and not started yet.
  void start(const Ports& ports);
  // About once a second, after the board has been refreshed.
  void tend(bool connected);

 private:
  void follow_authority();
  void follow_inputs(const std::vector<InputConfig>& inputs);
  void document_came(uplink::Carried document);

  AgentConfig& own_;
  const Program& program_;
  std::string problem_;  // why a managed site can check no signature
  std::optional<enrol::Key> authority_;
  bool was_connected_ = false;
  ChangedKeys changed_keys_;
  std::int64_t checked_serial_ = 0;              // of the order whose names it has seen
  std::map<std::string, std::string> mappings_;  // by input, for the report
  std::optional<Ports> ports_;
  std::optional<Reporter> reporter_;
  std::optional<Orders> orders_;
  std::optional<Questions> questions_;
  std::optional<Upgrades> upgrades_;
};

}  // namespace edgelog::agent
