#include "cloud-broker/server/tiering/held_names.h"

#include <fmt/format.h>

#include "cloud-broker/controller/deleted.h"
#include "common/wire/operator_configs.h"

namespace edgelog::broker {
namespace {

constexpr Duration refusal_memory = seconds(90);  // Sites ask at least once a minute.

// The successor inherits only the partitions.
std::string flags_of_successor(const Controller& controller, const std::string& name) {
  const TopicConfig& config = *last_deleted(controller, name)->config;
  if (!wants_tiering(config)) return "--compact";
  return fmt::format("remote.storage.enable=true retention.ms={}", config_number(config, "retention.ms"));
}

std::string held_name_text(const Controller& controller, const std::string& name) {
  return fmt::format(
      "{0} {1}. Bring it back with `edgelog topic undelete {1}`, or start it afresh with `edgelog topic create {1} "
      "{2}`.",
      wire::held_name_problem, name, flags_of_successor(controller, name));
}

}  // namespace

// Sites cannot report without edgelog's own topics, so those never wait.
bool HeldNames::is_held(const std::string& name) const {
  return !name.starts_with("edgelog.") && controller_.find(name) == nullptr && last_deleted(controller_, name);
}

std::optional<std::string> HeldNames::refuse(const std::string& name, Instant now) {
  if (!is_held(name)) return std::nullopt;
  refused_at_[name] = now;
  return held_name_text(controller_, name);
}

std::vector<std::string> HeldNames::problems(Instant now) {
  std::erase_if(refused_at_,
                [&](const auto& each) { return now - each.second > refusal_memory || !is_held(each.first); });
  std::vector<std::string> sentences;
  for (const auto& [name, at] : refused_at_) sentences.push_back(held_name_text(controller_, name));
  return sentences;
}

}  // namespace edgelog::broker
