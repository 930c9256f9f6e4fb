#pragma once
// Keeps an upgrade from 0.9 or older from changing a site's keys unnoticed. A setting such as `mapping = "shelly"` gave
// other events there (mapping_names.h), and totals and alarm rules name keys. A version on trial therefore refuses to
// run. Any other goes on recording, and reports a problem until the setting is changed.
//
// The file DATA/changed-keys lists the settings that are still to be changed. A log without it is of 0.9 or older.
#include <set>
#include <string>
#include <vector>

#include "common/fleet/bundle.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/upgrade/protocol.h"

namespace edgelog::agent {

class ChangedKeys {
 public:
  // Before the log is opened. Code::invalid: this version is on trial and must end; the report then has the reason.
  Status start(const std::string& data, const std::vector<InputConfig>& inputs, const upgrade::Launch& launch);
  // For a bundle that 0.9 or older has signed. A replacement box gets one although its log is new.
  void add_old_bundle(const fleet::Bundle& bundle, const std::vector<InputConfig>& inputs);
  // Forgets the settings that an order has changed.
  void update(const std::vector<InputConfig>& inputs);
  const std::string& problem() const { return problem_; }  // empty: there is none

 private:
  void save() const;

  std::string path_, problem_;
  std::set<std::string> settings_;
};

}  // namespace edgelog::agent
