#pragma once
// The site's consent to upgrades, and the key that it trusts. The file lies beside the agent's settings, and no setting
// names it, because the agent's user can write settings of its own into the data folder.
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/enrol/pki.h"

namespace edgelog::upgrade {

struct Consent {
  bool on = false;
  // The trusted key, and then former ones. Those only keep a version running that has already passed its trial.
  std::vector<enrol::Key> keys = {};
  std::string obstacle = {};  // why the file does not count
};

// NAME.upgrades for NAME.toml.
std::string consent_path(const std::string& config_file);
// Code::not_found: the site has never consented. Code::invalid: the file or its folder could have been written by
// others than root and the owner of this program.
Result<Consent> read_consent(const std::string& path);
// For a consent that does not count: those of its keys that only root can have written. They allow no upgrade.
std::vector<enrol::Key> keys_of_root(const std::string& path);
// Code::invalid if it would not count.
Status write_consent(const std::string& path, const Consent& consent);

}  // namespace edgelog::upgrade
