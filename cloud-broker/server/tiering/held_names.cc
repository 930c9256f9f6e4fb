#include "cloud-broker/server/tiering/held_names.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/wire/operator_configs.h"

namespace edgelog::broker {
namespace {

constexpr Duration refusal_memory = seconds(90);  // Sites ask at least once a minute.

// Sites keep their partitions, so a successor with fewer would leave them blocked.
std::string flags_of_successor(const Controller& controller, const std::string& name) {
  const Aside* latest = nullptr;
  for (const auto& [id, aside] : controller.asides())
    if (aside.name == name && aside.cause == Aside::Cause::deleted && (latest == nullptr || aside.at > latest->at))
      latest = &aside;
  if (latest == nullptr) return "--partitions N";  // It is set aside in the next turn.
  if (!wants_tiering(latest->config)) return fmt::format("--partitions {} --compact", latest->partitions);
  return fmt::format("--partitions {} remote.storage.enable=true retention.ms={}", latest->partitions,
                     config_number(latest->config, "retention.ms"));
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
  if (name.starts_with("edgelog.") || controller_.find(name) != nullptr) return false;
  const auto is_set_aside = [&name](const auto& each) {
    const Aside& aside = each.second;
    return aside.name == name && aside.cause == Aside::Cause::deleted && !aside.purged && aside.events() > 0;
  };
  // The controller sets a history aside only in the turn after the deletion.
  const auto will_be_set_aside = [&](const auto& each) {
    const Topic* const topic = controller_.find_even_deleted(each.first.first);
    return topic != nullptr && topic->name == name && !each.second.empty();
  };
  return std::ranges::any_of(controller_.asides(), is_set_aside) ||
         std::ranges::any_of(controller_.tiers(), will_be_set_aside);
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
