#include "cloud-broker/server/tiering/held_names.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/wire/operator_configs.h"

namespace edgelog::broker {
namespace {

constexpr Duration refusal_memory = seconds(90);  // Sites ask at least once a minute.

std::string held_name_text(const std::string& name) {
  return fmt::format(
      "{0} {1}. Bring it back with `edgelog topic undelete {1}`, or start it afresh with `edgelog topic create {1}`.",
      wire::held_name_problem, name);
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
  return held_name_text(name);
}

std::vector<std::string> HeldNames::problems(Instant now) {
  std::erase_if(refused_at_,
                [&](const auto& each) { return now - each.second > refusal_memory || !is_held(each.first); });
  std::vector<std::string> sentences;
  for (const auto& [name, at] : refused_at_) sentences.push_back(held_name_text(name));
  return sentences;
}

}  // namespace edgelog::broker
