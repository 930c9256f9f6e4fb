#include "edge-agent/adapters/enrolment/survey.h"

#include "edge-agent/adapters/enrolment/shelly_prefixes.h"
#include "edge-agent/mapping/hubs/announcement.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view zigbee_advice = R"(
In Zigbee2MQTT's configuration.yaml, add these to the sections that it has, and restart it:
  device_options: {qos: 1, retain: true}
  advanced: {last_seen: ISO_8601}
  availability: {enabled: true}
)";
constexpr std::string_view home_assistant_advice = R"(
In Home Assistant's configuration.yaml, with the base_topic that you have:
  mqtt_statestream: {base_topic: homeassistant, publish_attributes: true, publish_timestamps: true}
In the options of its MQTT integration, give the birth and the will message QoS 1, and retain both.
)";
constexpr std::string_view zwave_advice = R"(
In the settings of Z-Wave JS UI:
  MQTT: QoS 1 and Retain
  Gateway: the payload type JSON Time-Value
  Home Assistant: MQTT Discovery and Retained Discovery
)";

template <class T>
void add_within_limit(std::set<T>& seen, T one, Survey& survey) {
  if (seen.size() < seen_of_a_kind_max)
    seen.insert(std::move(one));
  else
    survey.is_cut_off = survey.is_cut_off || !seen.contains(one);
}

void recognise_hubs(std::string_view topic, Survey& survey) {
  const auto add = [&](SeenSender sender) { add_within_limit(survey.senders, std::move(sender), survey); };
  const auto base_before = [&](std::string_view mark, std::string_view usual) {
    const std::string_view base = topic.substr(0, topic.rfind(mark));
    return std::string(base == usual ? "" : base);
  };
  if (topic.ends_with("/bridge/state") && !topic.starts_with("homeassistant/"))
    add({"Zigbee2MQTT", "zigbee2mqtt", base_before("/bridge/state", "zigbee2mqtt"), zigbee_advice});
  if (topic == "homeassistant/status") add({"Home Assistant", announced_mapping, "", home_assistant_advice});
  for (const std::string_view domain : {"/sensor/", "/binary_sensor/"})
    if (topic.find(domain) != std::string_view::npos &&
        fits_any({"*/last_changed", "*/friendly_name", "homeassistant/*/state"}, topic))
      add({"Home Assistant", announced_mapping, base_before(domain, "homeassistant"), home_assistant_advice});
  if (fits_any({"*/_CLIENTS/ZWAVE_GATEWAY-*"}, topic)) add({"Z-Wave JS UI", announced_mapping, "", zwave_advice});
  if (fits_any({"homeassistant/*/config"}, topic)) add({"devices that announce themselves", announced_mapping});
}

}  // namespace

std::vector<std::string> usual_filters() {
  std::vector<std::string> filters{"zigbee2mqtt/#", "tele/#", "shellies/#", "zwave/_CLIENTS/#", "events/#"};
  for (const char* front : {"+/", "+/+/"})
    for (const char* end : {"bridge/state", "tele/LWT", "tele/+/LWT", "online", "events/rpc"})
      filters.push_back(std::string(front) + end);
  return filters;
}

void recognise_sender(std::string_view topic, std::string_view payload, Survey& survey) {
  if (!is_followable(topic)) return;
  if (auto device = TasmotaDevice::of_will(topic)) add_within_limit(survey.tasmotas, std::move(*device), survey);
  if (topic.find_first_of("{}") != std::string_view::npos ||
      fits_any({"*//*", "/bridge/state", "/sensor/*", "/binary_sensor/*"}, topic))
    return;
  if (const std::string_view prefix = find_shelly_prefix(topic, payload); !prefix.empty())
    add_within_limit(survey.shelly_prefixes, std::string(prefix), survey);
  const auto add = [&](SeenSender sender) { add_within_limit(survey.senders, std::move(sender), survey); };
  recognise_hubs(topic, survey);
  if (fits_any({"shellies/*", "shelly*/online"}, topic)) add({"Shelly", shelly_mapping});
  if (fits_any({"events/*/*"}, topic)) add({"JSON below events/", "json"});
}

}  // namespace edgelog::agent
