#include "edge-agent/mapping/hubs/statestream.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/hash.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/hubs/entity_privacy.h"
#include "edge-agent/mapping/mapping.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {
namespace {

constexpr char lasting_note = 'S', waiting_note = 'W';
constexpr std::size_t waiting_changes_max = 64, waiting_changes_bytes_max = 4 << 20, completed_at_once_max = 2'000;
constexpr std::size_t change_attributes_max = 40, attribute_name_bytes_max = 64;

constexpr std::string_view lasting_attributes[] = {"device_class", "unit_of_measurement", "temperature_unit",
                                                   "state_class",  "last_reset",          "max_temp",
                                                   "friendly_name"};
constexpr std::string_view passing_attributes[] = {"last_updated", "last_changed", "hvac_action", "event_type"};

std::string_view domain_of(std::string_view id) { return id.substr(0, id.find('.')); }

// As an announcement gives it.
std::string name_of_entity(std::string_view id, const Attributes& lasting) {
  return fmt::format("{} {}", domain_of(id), text::lower_case(lasting.get("friendly_name")));
}

// Other texts and lists may hold anything, such as an address, so only numbers and truths go into `extra`.
bool is_extra_reading(const Statestream::Message& message) {
  return (is_json_number(message.payload) || message.payload == "true" || message.payload == "false") &&
         message.attribute.size() <= attribute_name_bytes_max &&
         !fits_any({"min", "max", "min_*", "max_*", "*step", "supported_features", "editable", "initial"},
                   message.attribute);
}

// Older versions do not name a thermostat's unit, but no room's range in Fahrenheit ends below 50.
void guess_temperature_unit(Attributes& change) {
  const auto highest = text::to_number<double>(change.get("max_temp"));
  if (!change.has("temperature_unit") && highest && *highest < 50) change.set("temperature_unit", "°C");
}

}  // namespace

Statestream::Entity Statestream::load(std::string id) const {
  const auto known = lasting_.find(id);
  const auto waiting = waiting_.find(id);
  Entity entity{std::move(id), known == lasting_.end() ? Attributes{} : Attributes::decode(known->second)};
  std::string_view rest = waiting == waiting_.end() ? std::string_view() : waiting->second.changes;
  for (std::string_view unnamed, change; InputNotes::next_entry(rest, unnamed, change);)
    entity.changes.push_back(Attributes::decode(change));
  return entity;
}

void Statestream::save(const Entity& entity, EntityStep& step) const {
  const std::string lasting = entity.lasting.encode();
  if (const auto known = lasting_.find(entity.id);
      known == lasting_.end() ? !lasting.empty() : known->second != lasting)
    step.notes += InputNotes::entry(lasting_note + entity.id, lasting);
  std::string changes;
  for (const Attributes& change : entity.changes) changes += InputNotes::entry({}, change.encode());
  if (const auto known = waiting_.find(entity.id);
      known == waiting_.end() ? !changes.empty() : known->second.changes != changes)
    step.notes += InputNotes::entry(waiting_note + entity.id, changes);
}

void Statestream::apply(std::string_view key, std::string_view value) {
  if (text::skip(key, waiting_note)) {
    if (const auto before = waiting_.extract(std::string(key))) waiting_bytes_ -= before.mapped().changes.size();
    if (!value.empty()) waiting_.emplace(key, Waiting{std::string(value)});
    waiting_bytes_ += value.size();
  } else if (text::skip(key, lasting_note)) {
    if (const auto before = lasting_.extract(std::string(key))) {
      const auto [first, end] = ids_.equal_range(name_of_entity(key, Attributes::decode(before.mapped())));
      ids_.erase(std::find_if(first, end, [&](const auto& one) { return one.second == key; }));
    }
    if (value.empty()) return;
    lasting_.emplace(key, value);
    ids_.emplace(name_of_entity(key, Attributes::decode(value)), key);
  }
}

// Only sensors, numbers and choices can hold a secret or a position in their state.
bool Statestream::takes(const Message& message, const std::vector<std::string>& secrets) const {
  if (is_private_domain(message.domain)) return false;
  return !fits_any({"sensor", "*number", "*select"}, message.domain) || !is_private_name(secrets, message.entity) ||
         is_measured_class(load(fmt::format("{}.{}", message.domain, message.entity)).lasting.get("device_class"));
}

std::string_view Statestream::read(const Message& message, const std::vector<std::string>& secrets,
                                   EntityStep& step) const {
  // These say nothing of the building, and each would look like a further device that dies with its hub.
  if (is_private_domain(message.domain) || message.domain == "button" || message.domain == "update") return {};
  if (message.attribute != "device_class" && !takes(message, secrets))
    return "it may be a secret, a picture or a position";
  Entity entity = load(fmt::format("{}.{}", message.domain, message.entity));
  if (entity.id.size() > device_name_max) return "its name is too long";
  if (!lasting_.contains(entity.id) && lasting_.size() >= entities_max)
    return "the input has reached its limit of entities";
  if (message.attribute != "state") {
    if (!is_private_name(secrets, message.attribute)) add_attribute(entity, message, step);
  } else if (message.payload.empty()) {
    while (!entity.changes.empty()) end_change(entity, step);
    entity.lasting = {};
  } else if (!is_plain_state(message.payload)) {
    return "its state is neither a word nor a number, and no announcement explains it";
  } else if (!message.old || !entity.lasting.has("state")) {
    entity.lasting.values.try_emplace("state");
    entity.changes.emplace_back().set("state", message.payload);
    if (message.old) entity.changes.back().set("old", "1");
  }
  if (entity.changes.size() > (waiting_bytes_ < waiting_changes_bytes_max ? waiting_changes_max : 0))
    end_change(entity, step);
  save(entity, step);
  return {};
}

void Statestream::add_attribute(Entity& entity, const Message& message, EntityStep& step) const {
  const bool lasts = std::ranges::count(lasting_attributes, message.attribute) > 0;
  const bool is_known = lasts || std::ranges::count(passing_attributes, message.attribute) > 0;
  if (!is_known && !is_extra_reading(message)) return;
  const std::string name = fmt::format("{}{}", is_known ? "" : "+", message.attribute);
  const std::string value =
      ValueTemplate{{}, message.payload.starts_with('"'), {}, {}}.read(message.payload).value_or("");
  if (!is_plain_state(value) || value == "null") return;
  const auto change = std::ranges::find_if(entity.changes, [&](const Attributes& one) { return !one.has(name); });
  if (change == entity.changes.end()) {
    if (!lasts) return;
    // The last state may have been an alarm, which nobody could know without its class.
    if (name == "device_class" && entity.changes.empty() && !entity.lasting.has(name) &&
        !entity.lasting.get("state").empty()) {
      entity.changes.emplace_back().set("state", entity.lasting.get("state"));
      if (entity.lasting.has("old")) entity.changes.back().set("old", "1");
    }
    return entity.lasting.set(name, value);
  }
  if (is_known || change->values.size() < change_attributes_max) change->set(name, value);
  // Snapshots come in any order, so the first change of an entity and those from snapshots may have more to come.
  const bool is_described =
      !entity.lasting.get("state").empty() ||
      (change->has("device_class") && (message.domain != "sensor" || change->has("unit_of_measurement")));
  if (name != "friendly_name" || message.old || !is_described) return;
  while (!entity.changes.empty() && entity.changes.front().has(name)) end_change(entity, step);
}

void Statestream::end_change(Entity& entity, EntityStep& step) const {
  Attributes change = std::move(entity.changes.front());
  entity.changes.pop_front();
  for (const std::string_view name : lasting_attributes) {
    if (change.has(name))
      entity.lasting.set(name, change.get(name));
    else if (entity.lasting.has(name))
      change.set(name, entity.lasting.get(name));
  }
  guess_temperature_unit(change);
  EntityEvent event{.device = entity.id,
                    .sensor = {},
                    .time = std::string(change.get(change.has("last_updated") ? "last_updated" : "last_changed")),
                    .old = change.has("old")};
  describe_entity(announced_.rule(), domain_of(entity.id), change, event);
  // Home Assistant publishes everything again when an attribute changes that we do not store.
  const std::string digest = std::to_string(fnv1a(event.value, fnv1a(change.get("last_changed"))));
  const bool is_repeat = change.has("last_changed") && digest == entity.lasting.get("digest");
  entity.lasting.set("digest", digest);
  entity.lasting.set("state", change.get("state"));
  entity.lasting.values.erase("old");
  if (event.old) entity.lasting.set("old", "1");
  // An alarm that was stored before the entity turned out to be a copy still needs its end.
  if (is_repeat || (is_copy(entity) && !entity.lasting.has("raised"))) return;
  if (event.stream == "alarms" && change.get("state") == "on") entity.lasting.set("raised", "1");
  if (change.get("state") == "off") entity.lasting.values.erase("raised");
  step.events.push_back(std::move(event));
}

// Of two namesakes only one is the copy, so both are kept.
bool Statestream::is_copy(const Entity& entity) const {
  const std::string name = name_of_entity(entity.id, entity.lasting);
  const bool has_reading = !fits_any({"unknown", "unavailable"}, entity.lasting.get("state"));
  if (announced_.covers(entity.id, has_reading) && !lasting_.contains(entity.id + "_2")) return true;
  const auto [first, end] = ids_.equal_range(name);
  return entity.lasting.has("friendly_name") && announced_.covers(name, has_reading) &&
         std::all_of(first, end, [&](const auto& one) { return one.second == entity.id; });
}

void Statestream::visit(const EntityVisitor& visitor) const {
  for (const auto& [id, lasting] : lasting_) {
    const Entity entity{id, Attributes::decode(lasting)};
    if (!is_copy(entity)) visitor({domain_of(id), entity.lasting, {id, {}}});
  }
}

void Statestream::complete(Instant now, EntityStep& step) {
  for (auto& [id, waiting] : waiting_) {
    waiting.since = std::min(waiting.since, now);
    if ((now != never && now - waiting.since < quiet_time) || step.events.size() >= completed_at_once_max) continue;
    Entity entity = load(id);
    while (!entity.changes.empty()) end_change(entity, step);
    save(entity, step);
  }
}

}  // namespace edgelog::agent
