#pragma once
// What `edgelog-agent subscribe` does about the senders that it has seen.
#include <string>

#include "common/config/table.h"
#include "common/mqtt/io/mqtt_options.h"
#include "edge-agent/adapters/enrolment/survey.h"

namespace edgelog::agent {

struct SubscribePlan {
  std::string inputs;  // to append to the agent's file
  std::string report;  // what was found
  std::string missed;  // the senders that the agent will still not read, with the remedies
  std::string advice;  // the settings that the server and its hubs need
};

// `root` is the agent's file. Code::invalid: a proxy has one of the senders, whose messages would be stored twice.
Result<SubscribePlan> plan_subscribing(const config::Table& root, const io::MqttOptions& server,
                                       const std::string& password_file, const Survey& survey);

}  // namespace edgelog::agent
