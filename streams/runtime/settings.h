#pragma once
// The settings of edgelog-streams.
#include <optional>
#include <string>

#include "common/config/quantity.h"
#include "streams/kafka/assignment.h"

namespace edgelog::streams {

struct StreamsConfig {
  Environment environment{{{"127.0.0.1:9092"}, {}, "edgelog-streams"}, ""};
  std::string queries = "/etc/edgelog/queries";
  config::Endpoint admin;
  std::string announce, token, pipeline_ca_file;
};

// Gives the exit code if the program is not to run.
std::optional<int> read_config(int argc, const char* const* argv, StreamsConfig& config);

}  // namespace edgelog::streams
