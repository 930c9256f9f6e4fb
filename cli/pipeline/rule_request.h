#pragma once
// Makes alarm rules of what a person has asked for, in rules.toml or with `edgelog device set`.
#include <optional>
#include <string>
#include <vector>

#include "ops/devices/rules.h"

namespace edgelog::ops::applying {

// Each value is as it was written.
struct RuleRequest {
  using Word = std::optional<std::string>;

  std::string devices, by;
  Word field = {}, alarm = {}, above = {}, below = {}, time = {};
  std::vector<std::string> when = {};
  Word open_for = {}, entry_between = {}, zone = {};
};

// A request may make two rules, such as one for `above` and one for `below`. Errors name the command's flags.
Result<std::vector<DeviceRule>> rules_of(const RuleRequest& request);
// "SITE/" stands for all devices of a site.
std::string pattern_of_devices(const std::string& devices);

}  // namespace edgelog::ops::applying
