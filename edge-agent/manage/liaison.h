#pragma once
// All that the agent has to do with its operators: its report, and at a managed site their orders and questions.
// Loop thread.
#include <optional>
#include <string>

#include "edge-agent/manage/orders.h"
#include "edge-agent/manage/questions.h"
#include "edge-agent/manage/reporter.h"

namespace edgelog::agent {

class Liaison {
 public:
  // `own` outlives this object. Nothing that it finds in the data folder keeps the agent from starting.
  Liaison(AgentConfig& own, std::string version);

  // What the agent starts with. Call it once.
  Plan first_plan();
  struct Ports {
    SiteInputs& inputs;
    Driver& driver;
    StatusBoard& board;
  };
  // The inputs are open, and not started yet.
  void start(Ports ports);
  // About once a second, after the board has been refreshed.
  void tend(bool connected);

 private:
  void document_came(uplink::Carried document);

  AgentConfig& own_;
  const std::string version_;
  std::string problem_;  // why a managed site can check no signature
  std::optional<enrol::Key> authority_;
  std::optional<Ports> ports_;
  std::optional<Reporter> reporter_;
  std::optional<Orders> orders_;
  std::optional<Questions> questions_;
};

}  // namespace edgelog::agent
