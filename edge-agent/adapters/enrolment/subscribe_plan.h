#pragma once
// What `edgelog-agent subscribe` does about the senders that it has seen.
#include <string>
#include <vector>

#include "common/config/table.h"
#include "common/mqtt/io/mqtt_options.h"
#include "edge-agent/adapters/enrolment/survey.h"

namespace edgelog::agent {

// The line `filters = [...]` that an input of the agent's file needs.
struct FiltersEdit {
  std::string input, line;
  std::string key;  // `filters`, whose lines it replaces, or else `mapping`, whose line it follows
  std::size_t first_line = 0, last_line = 0;  // of that key's value
};

struct SubscribePlan {
  std::vector<FiltersEdit> edits;
  std::vector<std::string> filters;  // of the inputs that read what was found
  std::string inputs;                // to append to the agent's file
  std::string report;                // what was found
  std::string missed;                // the senders that the agent will still not read, with the remedies
  std::string advice;                // the settings that the server and its hubs need

  bool changes_file() const { return !inputs.empty() || !edits.empty(); }
};

// `root` is the agent's file. Code::invalid: a proxy has one of the senders, whose messages would be stored twice.
Result<SubscribePlan> plan_subscribing(const config::Table& root, const io::MqttOptions& server,
                                       const std::string& password_file, const Survey& survey);

// The agent's file with the plan's filters and inputs. All other lines stay as they are.
Result<std::string> planned_file(std::string content, const SubscribePlan& plan);

}  // namespace edgelog::agent
