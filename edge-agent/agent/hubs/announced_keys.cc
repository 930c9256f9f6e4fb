// Which device an announced entity belongs to, and which announced filters a topic fits.
#include <fmt/format.h>

#include <algorithm>

#include "edge-agent/agent/hubs/announced_entities.h"
#include "edge-agent/agent/hubs/announcement.h"
#include "edge-agent/agent/mapping_secrets.h"
#include "edge-agent/agent/topic_filters.h"

namespace edgelog::agent {
namespace {

// An announcement without a node id has COMPONENT.OBJECT as its `device`.
std::string_view node_id_of(const Attributes& entity) {
  return entity.get("sensor") == entity.get("part") ? std::string_view() : entity.get("device");
}

EntityEvent named_by_path(const Attributes& entity) {
  return {std::string(entity.get("device")), std::string(entity.get("sensor"))};
}

}  // namespace

// Every mapping notes the devices, so that a change of mapping needs no new announcements.
void AnnouncedEntities::note_device(const Source& before, const std::vector<Attributes>& entities, std::string name,
                                    bool is_news, EntityStep& step) const {
  AnnouncedDevices::Announced device{{}, std::move(name), {}, is_news};
  if (!entities.empty()) {
    device.identifiers = AnnouncedDevices::identifiers_of(entities.front());
    device.node = node_id_of(entities.front());
    devices_.announce(device, step);
  }
  if (before.entities.empty()) return;
  for (const std::string& identifier : before.entities.front().identifiers)
    if (!listed(device.identifiers, identifier) && by_identifier_.at(identifier).size() <= before.entities.size())
      AnnouncedDevices::forget(identifier, step);
}

EntityEvent AnnouncedEntities::named(const Known& entity) const {
  return rule_.literal ? named_literally(entity) : named_by_path(entity.attributes);
}

// An object id is unique only below its node id, so any further node of a device stays in the key.
EntityEvent AnnouncedEntities::named_literally(const Known& entity) const {
  EntityEvent event = named_by_path(entity.attributes);
  const AnnouncedDevices::Device* const device = devices_.find(entity.identifiers);
  const std::string_view node = node_id_of(entity.attributes);
  if (device == nullptr) {
    // A device that is named like this node must not share a key with it.
    if (!node.empty() && devices_.has_key(node)) event.sensor = fmt::format("{}.{}", node, event.sensor);
    return event;
  }
  if (node.empty())
    event.sensor = event.key();
  else if (node != device->node)
    event.sensor = fmt::format("{}.{}", node, event.sensor);
  event.device = device->key;
  return event;
}

bool AnnouncedEntities::has_device(std::string_view device) const {
  if (rule_.literal && devices_.has_key(device)) return true;
  const auto found = by_name_.find(fmt::format("/{}", device));
  return found != by_name_.end() &&
         std::ranges::any_of(found->second, [&](const Known* one) { return named(*one).device == device; });
}

void AnnouncedEntities::visit(const EntityVisitor& visitor) const {
  for (const auto& [path, source] : sources_)
    for (const Known& entity : source.entities)
      if (is_ours(entity))
        visitor({entity.attributes.get("domain"), entity.attributes, named(entity), named_literally(entity)});
}

std::vector<std::string_view> AnnouncedEntities::filters_for(std::string_view topic) const {
  std::vector<std::string_view> fitting;
  for (const std::string& filter : filters_)
    if (rule_.literal && filter_covers(filter, topic)) fitting.emplace_back(filter);
  if (!fitting.empty() && (!is_followable(topic) || names_a_secret(secrets_, topic))) fitting.clear();
  return fitting;
}

}  // namespace edgelog::agent
