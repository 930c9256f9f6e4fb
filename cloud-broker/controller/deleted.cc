#include "cloud-broker/controller/deleted.h"

#include <algorithm>
#include <vector>

namespace edgelog::broker {
namespace {

// In the order of their deletion.
std::vector<DeletedTopic> deleted_topics_named(const Controller& controller, const std::string& name) {
  std::vector<const Aside*> kept;
  for (const auto& [id, aside] : controller.asides())
    if (aside.name == name && aside.cause == Aside::Cause::deleted && !aside.purged && aside.events() > 0)
      kept.push_back(&aside);
  std::ranges::stable_sort(kept, {}, &Aside::at);
  std::vector<DeletedTopic> all;
  for (const Aside* const aside : kept) all.push_back({aside->topic, aside->partitions, &aside->config});
  // The controller sets a history aside only in the turn after the deletion.
  for (const auto& [key, tier] : controller.tiers()) {
    if (tier.empty() || controller.find(key.first) != nullptr) continue;
    const Topic* const topic = controller.find_even_deleted(key.first);
    if (topic != nullptr && topic->name == name) all.push_back({topic->id, topic->partitions, &topic->config});
  }
  return all;
}

}  // namespace

std::optional<DeletedTopic> last_deleted(const Controller& controller, const std::string& name) {
  const std::vector<DeletedTopic> all = deleted_topics_named(controller, name);
  return all.empty() ? std::nullopt : std::optional(all.back());
}

bool may_be_undeleted(const Controller& controller, const std::string& name, const Uuid& id) {
  return controller.find(name) == nullptr &&
         std::ranges::count(deleted_topics_named(controller, name), id, &DeletedTopic::id) > 0;
}

}  // namespace edgelog::broker
