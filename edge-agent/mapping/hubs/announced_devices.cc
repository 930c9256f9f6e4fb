#include "edge-agent/mapping/hubs/announced_devices.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/fleet/json_fields.h"
#include "common/json/object.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

constexpr char device_note = 'N';
constexpr std::size_t device_identifiers_max = 8, announced_name_bytes_max = 80;

std::string as_key_level(std::string_view name) {
  std::string level(trim_payload(fleet::cut_to(name, announced_name_bytes_max)));
  const auto is_special = [](char c) {
    return c == '/' || c == '#' || c == '+' || c == '*' || static_cast<unsigned char>(c) < ' ';
  };
  std::ranges::replace_if(level, is_special, '-');
  return level;
}

std::string device_entry(const std::string& identifier, const AnnouncedDevices::Device& device) {
  return InputNotes::entry(device_note + identifier,
                           Attributes{{{"key", device.key}, {"name", device.name}, {"node", device.node}}}.encode());
}

}  // namespace

AnnouncedDevices::Identifiers AnnouncedDevices::identifiers_of(const Attributes& entity) {
  const std::string_view given = entity.get(entity.get("connections").empty() ? "maker_id" : "connections");
  const auto list = given.starts_with('[') ? json::Object::parse(fmt::format(R"({{"all":{}}})", given)) : std::nullopt;
  Identifiers all;
  if (!list) all.emplace_back(given);
  if (list)
    for (const json::Value& one : list->array("all", device_identifiers_max)) all.emplace_back(one.text);
  std::erase(all, "");
  return all;
}

const AnnouncedDevices::Device* AnnouncedDevices::find(const Identifiers& identifiers) const {
  for (const std::string& identifier : identifiers)
    if (const auto found = devices_.find(identifier); found != devices_.end()) return &found->second;
  return nullptr;
}

const AnnouncedDevices::Device* AnnouncedDevices::with_key(std::string_view key) const {
  const auto found = identifiers_.find(key);
  return found == identifiers_.end() ? nullptr : &devices_.at(found->second);
}

std::string AnnouncedDevices::key_for(const Announced& device, const Device* known) const {
  const std::string& identifier = device.identifiers.front();
  std::string key = as_key_level(device.name);
  if (key.empty()) key = as_key_level(identifier);
  const std::string& node = known == nullptr ? device.node : known->node;
  const auto is_free = [&] {
    if (has_key(key)) return known != nullptr && known->key == key;
    return !key.empty() && !device.is_key_of_others(key, node);
  };
  while (!is_free()) key += fmt::format("-{:04x}", fnv1a(identifier) & 0xffff);
  return key;
}

void AnnouncedDevices::announce(const Announced& device, EntityStep& step) const {
  if (device.identifiers.empty()) return;
  const Device* const known = find(device.identifiers);
  const std::string name = as_key_level(device.name);
  const bool renames =
      known != nullptr && !name.empty() && name != known->name && (device.is_news || known->name.empty());
  // With another node, the entities of a renamed device would take each other's keys.
  const std::string& node = known == nullptr ? device.node : known->node;
  const Device now = known == nullptr || renames ? Device{key_for(device, known), name, node} : *known;
  for (const std::string& identifier : device.identifiers)
    if (!devices_.contains(identifier)) step.notes += device_entry(identifier, now);
  if (!renames) return;
  for (auto [one, end] = identifiers_.equal_range(known->key); one != end; ++one)
    step.notes += device_entry(one->second, now);
  step.rename = EntityStep::Rename{known->key, now.key};
}

void AnnouncedDevices::forget(const std::string& identifier, EntityStep& step) {
  step.notes += InputNotes::entry(device_note + identifier, {});
}

void AnnouncedDevices::apply(std::string_view key, std::string_view value) {
  if (!text::skip(key, device_note)) return;
  if (const auto before = devices_.extract(std::string(key))) {
    const auto [first, end] = identifiers_.equal_range(before.mapped().key);
    const auto found = std::find_if(first, end, [&](const auto& one) { return one.second == key; });
    ASSERT(found != end);
    identifiers_.erase(found);
  }
  if (value.empty()) return;
  Attributes all = Attributes::decode(value);
  devices_.emplace(key, Device{all.values["key"], all.values["name"], all.values["node"]});
  identifiers_.emplace(all.get("key"), key);
}

}  // namespace edgelog::agent
