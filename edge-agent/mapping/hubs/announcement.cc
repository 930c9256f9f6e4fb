#include "edge-agent/mapping/hubs/announcement.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/json/object.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "edge-agent/mapping/hubs/entity_privacy.h"
#include "edge-agent/mapping/mapping_secrets.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t availability_topics_max = 4, announced_components_max = 500, announced_text_bytes_max = 2 << 10;

struct SettingName {
  std::string_view full, brief;
};

struct ThermostatPart {
  std::string_view name, domain, device_class;
  SettingName topic, form;
};
// clang-format off
constexpr ThermostatPart thermostat_parts[] = {
    {"temperature", "sensor", "temperature", {"current_temperature_topic", "curr_temp_t"},
     {"current_temperature_template", "curr_temp_tpl"}},
    {"setpoint", "sensor", "setpoint", {"temperature_state_topic", "temp_stat_t"},
     {"temperature_state_template", "temp_stat_tpl"}},
    {"humidity", "sensor", "humidity", {"current_humidity_topic", "curr_hum_t"},
     {"current_humidity_template", "curr_hum_tpl"}},
    {"mode", "climate", "", {"mode_state_topic", "mode_stat_t"}, {"mode_state_template", "mode_stat_tpl"}},
    {"action", "sensor", "", {"action_topic", "act_t"}, {"action_template", "act_tpl"}}};

// Z-Wave JS UI gives no class to a detector of carbon monoxide or gas, nor to any with more than two states, and calls
// an opened case an `opening`. The numbers are those of Z-Wave's Notification Command Class, in which 0 is idle.
struct ZWaveNotification {
  std::string_view ending, device_class, states;
};
constexpr ZWaveNotification zwave_notifications[] = {
    {"/Smoke_Alarm/Sensor_status", "smoke", "1:'ON',2:'ON'"},
    {"/CO_Alarm/Sensor_status", "carbon_monoxide", "1:'ON',2:'ON'"},
    {"/Heat_Alarm/Heat_sensor_status", "heat", "1:'ON',2:'ON',5:'OFF',6:'OFF'"},
    {"/Water_Alarm/Sensor_status", "moisture", "1:'ON',2:'ON'"},
    {"/Gas_Alarm/Combustible_gas_status", "gas", "1:'ON',2:'ON'"},
    {"/Gas_Alarm/Toxic_gas_status", "gas", "3:'ON',4:'ON'"},
    {"/Home_Security/Cover_status", "tamper", "3:'ON'"},
    {"/Home_Security/Motion_sensor_status", "motion", "7:'ON',8:'ON'"}};

// The states for which a cover or a lock may announce a word of its own.
constexpr SettingName announced_state_words[] = {
    {"state_open", "stat_open"}, {"state_opening", "stat_opening"}, {"state_closed", "stat_clsd"},
    {"state_closing", "stat_closing"}, {"state_stopped", "stat_stopped"}, {"state_jammed", "stat_jam"},
    {"state_locked", "stat_locked"}, {"state_locking", "stat_locking"}, {"state_unlocked", "stat_unlocked"},
    {"state_unlocking", "stat_unlocking"}};
// clang-format on

// The settings of one entity. One of several in a message also has those of the message itself.
struct AnnouncedSettings {
  const json::Object &own, &shared;

  json::Value value(SettingName name) const {
    for (const json::Object* object : {&own, &shared})
      for (const std::string_view key : {name.full, name.brief})
        if (const json::Value found = object->value(key); found.kind != json::Kind::null) return found;
    return {};
  }

  std::string get(SettingName name, std::string_view fallback = {}) const {
    const json::Value found = value(name);
    if (found.text.size() > announced_text_bytes_max) return "#";  // which is neither a topic nor a template
    return std::string(found.kind == json::Kind::null ? fallback : found.text);
  }

  std::string expanded(std::string topic) const {
    if (topic.starts_with('~')) return topic.replace(0, 1, get({"~", "~"}));
    return topic.ends_with('~') ? topic.replace(topic.size() - 1, 1, get({"~", "~"})) : topic;
  }
};

std::string availability_of(const AnnouncedSettings& settings) {
  Attributes all;
  const auto add = [&](const AnnouncedSettings& from, SettingName topic, SettingName form) {
    const std::string name = settings.expanded(from.get(topic));
    if (!is_followable(name) || all.values.size() >= availability_topics_max) return;
    all.set(name, Attributes{{{"template", from.get(form)},
                              {"on", from.get({"payload_available", "pl_avail"}, "online")},
                              {"off", from.get({"payload_not_available", "pl_not_avail"}, "offline")}}}
                      .encode());
  };
  add(settings, {"availability_topic", "avty_t"}, {"availability_template", "avty_tpl"});
  const std::string_view list = settings.value({"availability", "avty"}).raw;
  const auto wrapped = json::Object::parse(list.starts_with('[') ? fmt::format(R"({{"all":{}}})", list)
                                                                 : fmt::format(R"({{"all":[{}]}})", list));
  if (wrapped)
    for (const json::Object& one : wrapped->objects("all"))
      add({one, one}, {"topic", "t"}, {"value_template", "val_tpl"});
  return all.encode();
}

// The name and the id that Home Assistant gives it, unless somebody changes them there.
void name_entity(const AnnouncedSettings& settings, std::string_view component, Attributes& entity) {
  const auto device = json::Object::parse(settings.value({"device", "dev"}).raw);
  const std::string first = device ? AnnouncedSettings{*device, *device}.get({"name", "name"}) : "";
  std::string second = settings.get({"name", "name"}, settings.own.has("name") ? "" : entity.get("device_class"));
  if (!settings.own.has("name")) std::ranges::replace(second, '_', ' ');
  const std::string name = first + (first.empty() || second.empty() ? "" : " ") + second;
  std::string id = settings.get({"default_entity_id", "def_ent_id"});
  id = id.empty() ? settings.get({"object_id", "obj_id"}, name) : id.substr(id.find('.') + 1);
  if (device) entity.set("maker_id", AnnouncedSettings{*device, *device}.get({"identifiers", "ids"}, first));
  if (device && !device->has("identifiers") && !device->has("ids"))
    entity.set("connections", AnnouncedSettings{*device, *device}.get({"connections", "cns"}));
  // Zigbee2MQTT announces a device under its address, and keeps the names unique.
  if (entity.get("device").starts_with("0x") && !first.empty()) entity.set("device", first);
  entity.set("name", fmt::format("{} {}", component, text::lower_case(name)));
  entity.set("id", fmt::format("{}.{}", component, entity_slug(id)));
}

void correct_zwave_class(Attributes& entity) {
  for (const ZWaveNotification& known : zwave_notifications) {
    if (!entity.get("topic").ends_with(known.ending)) continue;
    const bool is_json = entity.get("template").find("value_json") != std::string_view::npos;
    entity.set("template",
               fmt::format("{{{{ {{0:'OFF',{}}}[{}] }}}}", known.states, is_json ? "value_json.value" : "value"));
    entity.set("domain", "binary_sensor");
    entity.set("device_class", known.device_class);
    entity.set("on", "ON");
    entity.set("off", "OFF");
  }
}

void add_thermostat(const AnnouncedSettings& settings, const Attributes& whole, std::vector<Attributes>& all) {
  for (const ThermostatPart& part : thermostat_parts) {
    if (settings.get(part.topic).empty()) continue;
    Attributes& entity = all.emplace_back(whole);
    entity.set("sensor", fmt::format("{}{}{}", whole.get("sensor"), whole.get("sensor").empty() ? "" : "/", part.name));
    entity.set("part", part.name);
    entity.set("domain", part.domain);
    entity.set("device_class", part.device_class);
    entity.set("unit_of_measurement", part.name == "humidity" ? "%" : settings.get({"temperature_unit", "temp_unit"}));
    entity.set("topic", settings.expanded(settings.get(part.topic)));
    entity.set("template", settings.get(part.form, whole.get("template")));
  }
}

void add_entity(const AnnouncedSettings& settings, std::string_view component, Attributes entity,
                std::vector<Attributes>& all) {
  for (const SettingName name : {SettingName{"device_class", "dev_cla"},
                                 {"unit_of_measurement", "unit_of_meas"},
                                 {"entity_category", "ent_cat"},
                                 {"state_class", "stat_cla"},
                                 {"expire_after", "exp_aft"},
                                 {"availability_mode", "avty_mode"},
                                 {"off_delay", "off_dly"}})
    if (const std::string value = settings.get(name); !value.empty()) entity.set(name.full, value);
  if (!settings.get({"last_reset_value_template", "lrst_val_tpl"}).empty()) entity.set("last_reset", "announced");
  name_entity(settings, component, entity);
  entity.set("domain", component);
  entity.set("availability", availability_of(settings));
  std::string form = component == "event" ? "{{ value_json.event_type }}" : "";
  if (settings.get({"schema", "schema"}) == "json") form = "{{ value_json.state }}";
  for (const SettingName name : {SettingName{"value_template", "val_tpl"},
                                 {"state_value_template", "stat_val_tpl"},
                                 {"state_template", "stat_tpl"}})
    form = settings.get(name, form);
  entity.set("template", form);
  if (component == "climate") return add_thermostat(settings, entity, all);
  entity.set("topic", settings.expanded(settings.get({"state_topic", "stat_t"})));
  if (component == "binary_sensor") {
    entity.set("on", settings.get({"payload_on", "pl_on"}, "ON"));
    entity.set("off", settings.get({"payload_off", "pl_off"}, "OFF"));
  }
  if (component == "cover" || component == "lock")
    for (const SettingName name : announced_state_words)
      if (const std::string word = settings.get(name); !word.empty())
        entity.set(fmt::format("={}", text::lower_case(word)), name.full.substr(name.full.find('_') + 1));
  correct_zwave_class(entity);
  if (!entity.get("topic").empty() && component != "update") all.push_back(std::move(entity));
}

}  // namespace

std::optional<std::vector<Attributes>> read_announcement(std::string_view path, std::string_view payload) {
  const auto message = json::Object::parse(payload);
  if (!message) return std::nullopt;
  std::vector<Attributes> all;
  const auto keyed = [](std::string_view device, std::string_view sensor) {
    return Attributes{{{"device", std::string(device)}, {"sensor", std::string(sensor)}}};
  };
  const std::string_view component = text::take_until(path, '/');
  if (component != "device") {
    const std::string_view first = text::take_until(path, '/');
    add_entity({*message, *message}, component,
               path.empty() ? keyed(fmt::format("{}.{}", component, first), "") : keyed(first, path), all);
    return all;
  }
  const json::Object components = message->object(message->has("cmps") ? "cmps" : "components");
  if (components.fields().size() > announced_components_max) return std::nullopt;
  for (const json::Field& field : components) {
    const json::Object own = components.object(field.name);
    const AnnouncedSettings settings{own, *message};
    // An entity with nothing but its platform is removed.
    if (own.fields().size() > 1) add_entity(settings, settings.get({"platform", "p"}), keyed(path, field.name), all);
  }
  return all;
}

std::string announced_device_name(std::string_view payload) {
  const auto message = json::Object::parse(payload);
  return message ? message->object(message->has("device") ? "device" : "dev").text("name") : "";
}

bool is_followable_filter(std::string_view topic) {
  std::string example(topic);
  std::ranges::replace(example, '+', 'x');
  return example != topic && !topic.ends_with('+') && valid_filter(topic) && is_followable(example);
}

// MQTT 5, 1.5.4: a server may close the connection for a control character or a non-character.
bool is_followable(std::string_view topic) {
  constexpr std::size_t followed_bytes_max = 256;
  constexpr std::ptrdiff_t levels_max = 32;
  if (topic.empty() || topic.size() > followed_bytes_max || std::ranges::count(topic, '/') > levels_max ||
      !text::is_utf8(topic) || fits_any({"$*", "*/set", "*/set/*", "*/command", "*/cmd", "cmnd/*"}, topic))
    return false;
  while (!topic.empty()) {
    const char32_t c = text::take_character(topic);
    const bool is_control = c < 0x20 || (c >= 0x7f && c <= 0x9f);
    if (c == U'+' || c == U'#' || is_control || (c >= 0xfdd0 && c <= 0xfdef) || (c & 0xfffe) == 0xfffe) return false;
  }
  return true;
}

}  // namespace edgelog::agent
