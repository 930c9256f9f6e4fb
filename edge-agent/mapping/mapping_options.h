#pragma once
// What an input may change in its mapping, so that nobody has to copy a shipped file for it. Pure.
#include <string>

#include "common/base/result.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {

struct MappingOptions {
  // If all patterns that make events begin with the same word, this replaces the word. Otherwise it goes before them.
  // With %topic% and %prefix%, it is a FullTopic of Tasmota.
  std::string base_topic;
  std::string charset;        // replaces the mapping's, unless it is empty
  bool hide_secrets = false;  // adds the common names of secrets to the mapping's own
};

// Code::invalid if an option is wrong. The error is then "KEY: what was expected".
Status apply_options(const MappingOptions& options, Mapping& mapping);

}  // namespace edgelog::agent
