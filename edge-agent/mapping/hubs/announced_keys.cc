// Which device an announced entity belongs to, and which announced filters a topic fits.
#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"
#include "edge-agent/mapping/hubs/announced_entities.h"
#include "edge-agent/mapping/hubs/announcement.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

std::string identifier_of_node(std::string_view node) { return fmt::format("#{}", node); }

// Some hubs change the node id along with the device's name, or withdraw the announcement first.
std::string lasting_id(const std::string& identifier, const Attributes& entity) {
  return fmt::format("{}#{}", identifier, entity.get(entity.get("sensor").empty() ? "device" : "sensor"));
}

}  // namespace

std::string_view AnnouncedEntities::node_in(std::string_view path) {
  if (text::take_until(path, '/') == "device") return path;
  const std::string_view first = text::take_until(path, '/');
  return path.empty() ? std::string_view() : first;
}

// The node of an entity without a device stands in for one.
AnnouncedDevices::Identifiers AnnouncedEntities::identify(const Attributes& entity, std::string_view node) {
  AnnouncedDevices::Identifiers all = AnnouncedDevices::identifiers_of(entity);
  if (all.empty() && !node.empty()) all.push_back(identifier_of_node(node));
  return all;
}

void AnnouncedEntities::note_device(const Source& before, AnnouncedDevices::Announced device, EntityStep& step) const {
  if (!before.entities.empty())
    for (const std::string& identifier : before.entities.front().identifiers)
      if (!listed(device.identifiers, identifier) && by_identifier_.at(identifier).size() <= before.entities.size())
        AnnouncedDevices::forget(identifier, step);
  name_device(std::move(device), step);
  if (!step.rename) return;
  for (const auto& [identifier, entities] : by_identifier_) {
    const AnnouncedDevices::Device* const owner = devices_.find({identifier});
    if (owner == nullptr || owner->key != step.rename->from) continue;
    for (const Known* entity : entities) note_former_key(*entity, step);
  }
}

// Of a device and a node with one name, the first keeps it. They share it if the node is that device's own.
void AnnouncedEntities::name_device(AnnouncedDevices::Announced device, EntityStep& step) const {
  if (listed(device.identifiers, identifier_of_node(device.node))) {
    const AnnouncedDevices::Device* const namesake = devices_.with_key(device.node);
    if (namesake == nullptr || namesake->node == device.node) return;
    device.name = device.node;
  }
  device.is_key_of_others = [&](std::string_view key, std::string_view node) {
    const auto found = by_name_.find(fmt::format("/{}", key));
    return found != by_name_.end() && std::ranges::any_of(found->second, [&](const Known* one) {
             return one->node != node && one->identifiers != device.identifiers &&
                    devices_.find(one->identifiers) == nullptr;
           });
  };
  devices_.announce(device, step);
}

// Call it before the entity's key can change. `not_detectors` does not follow a rename, since it could hide a fire.
void AnnouncedEntities::note_former_key(const Known& entity, EntityStep& step) const {
  if (rule_.detectors.empty() || former_keys_.size() >= entities_max) return;
  const EntityEvent now = named(entity);
  const std::string key = fits_any(rule_.detectors, now.key()) ? now.key() : named_by_path(entity).key();
  if (!fits_any(rule_.detectors, key) || detects(rule_, entity.attributes, now) != Detects::yes) return;
  for (const std::string& identifier : entity.identifiers)
    step.notes += InputNotes::entry(former_key_note + lasting_id(identifier, entity.attributes), key);
}

EntityEvent AnnouncedEntities::named_by_path(const Known& entity) const {
  EntityEvent event{std::string(entity.attributes.get("device")), std::string(entity.attributes.get("sensor"))};
  if (former_keys_.empty()) return event;
  for (const std::string& identifier : entity.identifiers)
    if (const auto found = former_keys_.find(lasting_id(identifier, entity.attributes)); found != former_keys_.end())
      event.former_key = found->second;
  return event;
}

// An object id is unique only below its node id, so any further node of a device stays in the key.
EntityEvent AnnouncedEntities::named(const Known& entity) const {
  EntityEvent event = named_by_path(entity);
  const AnnouncedDevices::Device* const device = devices_.find(entity.identifiers);
  if (device == nullptr) return event;
  if (entity.node.empty())
    event.sensor = event.key();
  else if (entity.node != device->node)
    event.sensor = fmt::format("{}.{}", entity.node, event.sensor);
  event.device = device->key;
  return event;
}

bool AnnouncedEntities::has_device(std::string_view device) const {
  if (devices_.has_key(device)) return true;
  const auto found = by_name_.find(fmt::format("/{}", device));
  return found != by_name_.end() &&
         std::ranges::any_of(found->second, [&](const Known* one) { return named(*one).device == device; });
}

void AnnouncedEntities::visit(const EntityVisitor& visitor) const {
  for (const auto& [path, source] : sources_)
    for (const Known& entity : source.entities)
      if (is_ours(entity)) visitor({entity.attributes.get("domain"), entity.attributes, named(entity)});
}

std::vector<std::string_view> AnnouncedEntities::filters_for(std::string_view topic) const {
  std::vector<std::string_view> fitting;
  for (const std::string& filter : filters_)
    if (filter_covers(filter, topic)) fitting.emplace_back(filter);
  if (!fitting.empty() && (!is_followable(topic) || names_a_secret(secrets_, topic))) fitting.clear();
  return fitting;
}

}  // namespace edgelog::agent
