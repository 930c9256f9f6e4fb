#pragma once
// What `edgelog test`, `plan` and `apply` borrow from the other commands, so that a file means what their flags mean.
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cli/fleet/folder.h"
#include "cli/pipeline/login_request.h"
#include "ops/devices/names.h"
#include "ops/devices/rules.h"
#include "ops/kafka/roles.h"
#include "ops/model/notice.h"

namespace edgelog::ops::applying {

using Flags = std::multimap<std::string, std::string>;

struct NamedDevice {
  std::string site;
  DeviceName given;
};
using Names = std::map<std::string, NamedDevice>;  // by SITE/DEVICE

struct Hooks {
  std::function<Result<Names>(const std::string& path)> read_names;
  std::function<Result<LoginEffects>(const LoginRequest&)> plan_login;
  // It asks nothing, and sets no password.
  std::function<Status(const LoginRequest&)> put_login;
  std::function<Status(const std::string& name)> remove_login;
  // Runs another command, such as {"topic", "set", "doors"}, with the same login.
  std::function<Status(std::vector<std::string> words, const Flags&)> run;
  // What a shorter retention would delete, such as "about 100 events at once".
  std::function<std::string(const std::string& topic, std::int64_t retention_ms)> expiring_text;
  // Writes the labels, and says who gains or loses sight of what.
  std::function<Status(const std::vector<cli::PlannedSite>&)> set_labels;
  std::function<Status(const std::vector<Mute>&)> end_mutes;
};

}  // namespace edgelog::ops::applying
