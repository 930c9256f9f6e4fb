#include "edge-agent/adapters/enrolment/subscribe_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/text/printable.h"
#include "edge-agent/adapters/enrolment/same_machine.h"
#include "edge-agent/adapters/enrolment/shelly_prefixes.h"
#include "edge-agent/mapping/hubs/announcement.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t seen_senders_max = 16, shelly_prefixes_max = 10'000;
constexpr std::string_view announced_mapping = "homeassistant-5", shelly_mapping = "shelly-2";

constexpr std::string_view mosquitto_advice = R"(
So that messages wait while the agent is away, Mosquitto needs these lines and a restart.
On Debian, put them into /etc/mosquitto/conf.d/edgelog.conf:
  persistence true
  autosave_interval 60
  max_queued_messages 100000
  max_queued_bytes 268435456
  max_inflight_messages 1000
  upgrade_outgoing_qos true
Remove any line with queue_qos0_messages, which can hold back alarms after a long queue.
)";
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

bool is_at_server(const config::Table& input, const io::MqttOptions& server) {
  const auto plain = [](const std::string& host) { return host == "localhost" || host == "::1" ? "127.0.0.1" : host; };
  const std::string kind = input.text("kind", "mqtt");
  if (kind == "mqtt")
    return plain(input.text("host", "127.0.0.1")) == plain(server.host) && input.integer("port", 1883) == server.port;
  const auto behind = config::parse_endpoint(input.text("server", "127.0.0.1:1883"));
  return kind == "mqtt-proxy" && behind && plain(behind->host) == plain(server.host) && behind->port == server.port;
}

std::string family_of(std::string_view mapping) {
  return std::string(mapping == "plain-json" ? "json" : mapping.substr(0, mapping.find('-')));
}

std::string mapping_family_of(const config::Table& input) {
  std::string mapping = input.text("mapping", "plain-json");
  if (const auto file = config::Document::from_file(input.locate(mapping)))
    mapping = file->root().text("extends", file->root().text("name", ""));
  return family_of(mapping);
}

bool reads_sender(const config::Table& input, const SeenSender& sender) {
  const std::string family = family_of(sender.mapping), base = input.text("base_topic", family);
  // One FullTopic can be written in many ways, and a second input would store its messages twice.
  if (family == "tasmota" && !sender.base_topic.empty() && input.has("base_topic"))
    return mapping_family_of(input) == family;
  return mapping_family_of(input) == family &&
         (sender.mapping == announced_mapping || base == (sender.base_topic.empty() ? family : sender.base_topic));
}

bool is_hub_sender(const SeenSender& sender) {
  return sender.mapping == announced_mapping || sender.mapping == "zigbee2mqtt-2";
}

std::string name_of_input(const config::Table& input) { return input.text("name", input.text("kind", "mqtt")); }

// An input that reads one of these senders by another port or name of the server's machine, if there is one. Hubs
// announce each other's devices, and only inputs with one address can tell such copies.
std::optional<config::Table> reader_elsewhere(const config::Table& root, const io::MqttOptions& server,
                                              const SeenSender& sender, const SeenSenders& all) {
  for (const config::Table& input : root.tables("input")) {
    const auto shares_devices = [&](const SeenSender& one) {
      return (one == sender || (is_hub_sender(one) && is_hub_sender(sender))) && reads_sender(input, one);
    };
    if (input.text("kind", "mqtt") == "mqtt" && !is_at_server(input, server) &&
        std::ranges::any_of(all, shares_devices) && is_same_machine(input.text("host", "127.0.0.1"), server.host))
      return input;
  }
  return std::nullopt;
}

std::string doubling_warning(const config::Table& input, const SeenSender& sender) {
  return fmt::format(
      "Added no input with the mapping {}: the input {} already reads that machine, at {}:{}, so events would be "
      "stored twice.\n"
      "  To move it, set its host, port and ca_file in the agent's file, and run this command again.\n"
      "  If that is another MQTT server, add the input by hand: docs/connect/inputs.md.\n",
      sender.mapping, name_of_input(input), input.text("host", "127.0.0.1"), input.integer("port", 1883));
}

// The line that an input needs for these prefixes. It is empty if the input gets them already.
std::string filters_line(const config::Table& input, const std::set<std::string>& prefixes) {
  const std::vector<std::string> present = shelly_filters_of(input);
  std::vector<std::string> needed = with_shelly_prefixes(present, prefixes);
  if (needed == present) return {};
  for (std::string& filter : needed) filter = config::write_text(filter);
  return fmt::format("filters = [{}]\n", fmt::join(needed, ", "));
}

std::string subscriber_table(const std::string& name, const SeenSender& sender, const io::MqttOptions& server,
                             const std::string& password_file, const std::set<std::string>& shelly_prefixes) {
  std::string table = "\n[[input]]\n";
  const auto add = [&](std::string_view key, const std::string& value) {
    if (!value.empty()) table += fmt::format("{} = {}\n", key, config::write_text(value));
  };
  add("name", name);
  add("kind", "mqtt");
  add("mapping", std::string(sender.mapping));
  add("base_topic", sender.base_topic);
  if (sender.mapping == shelly_mapping) table += filters_line(config::Document::empty("").root(), shelly_prefixes);
  add("host", server.host);
  table += fmt::format("port = {}\n", server.port);
  add("user", server.user);
  add("password_file", password_file);
  add("ca_file", server.tls.ca_file);
  return table;
}

// All that announces itself shares one input, which has Statestream's base topic.
SeenSenders one_for_each_input(const SeenSenders& seen) {
  std::string statestream;
  for (const SeenSender& one : seen)
    if (one.mapping == announced_mapping) statestream = std::max(statestream, one.base_topic);
  SeenSenders inputs;
  for (const SeenSender& one : seen)
    inputs.insert({{}, one.mapping, one.mapping == announced_mapping ? statestream : one.base_topic});
  return inputs;
}

bool is_shelly_input(const config::Table& input) { return mapping_family_of(input) == family_of(shelly_mapping); }

// Those that none of the server's inputs gets. A proxy gets all that passes through it.
std::set<std::string> unread_shellies(std::set<std::string> prefixes, const std::vector<config::Table>& inputs) {
  for (const config::Table& input : inputs) {
    if (!is_shelly_input(input)) continue;
    if (input.text("kind", "mqtt") != "mqtt") return {};
    const std::vector<std::string> filters = shelly_filters_of(input);
    std::erase_if(prefixes, [&](const std::string& prefix) { return covers_shelly(filters, prefix); });
  }
  return prefixes;
}

std::string kept_input_report(const config::Table& input, const std::set<std::string>& unread) {
  std::string report = fmt::format("Kept the input {}, which has the mapping {}.\n", name_of_input(input),
                                   input.text("mapping", "plain-json"));
  if (unread.empty() || !is_shelly_input(input)) return report;
  return report + fmt::format(
                      "  It misses the messages and alarms of {}{}, which looks like a Shelly.\n"
                      "  Give it the mapping {} or one that extends it, set this line, and restart the agent:\n  {}",
                      text::printable(*unread.begin()),
                      unread.size() > 1 ? fmt::format(" (and {} more)", unread.size() - 1) : "", shelly_mapping,
                      filters_line(input, unread));
}

void recognise_tasmota(std::string_view topic, SeenSenders& seen) {
  if (fits_any({"tele/*/LWT"}, topic))
    seen.insert({"Tasmota", "tasmota-2"});
  else if (const std::size_t tele = topic.find("/tele/");
           tele != 0 && tele != std::string_view::npos && topic.ends_with("/LWT"))
    seen.insert({"Tasmota", "tasmota-2",
                 topic.ends_with("/tele/LWT") ? "%topic%/%prefix%/" : std::string(topic.substr(0, tele))});
}

}  // namespace

void recognise_sender(std::string_view topic, std::string_view payload, Survey& survey) {
  if (!is_followable(topic) || topic.find_first_of("{}") != std::string_view::npos ||
      fits_any({"*//*", "/bridge/state", "/sensor/*", "/binary_sensor/*"}, topic))
    return;
  if (const std::string_view prefix = find_shelly_prefix(topic, payload);
      !prefix.empty() && survey.shelly_prefixes.size() < shelly_prefixes_max)
    survey.shelly_prefixes.emplace(prefix);
  SeenSenders& seen = survey.senders;
  if (seen.size() >= seen_senders_max) return;
  const auto base_before = [&](std::string_view mark, std::string_view usual) {
    const std::string_view base = topic.substr(0, topic.rfind(mark));
    return std::string(base == usual ? "" : base);
  };
  if (topic.ends_with("/bridge/state") && !topic.starts_with("homeassistant/"))
    seen.insert({"Zigbee2MQTT", "zigbee2mqtt-2", base_before("/bridge/state", "zigbee2mqtt"), zigbee_advice});
  if (topic == "homeassistant/status") seen.insert({"Home Assistant", announced_mapping, "", home_assistant_advice});
  for (const std::string_view domain : {"/sensor/", "/binary_sensor/"})
    if (topic.find(domain) != std::string_view::npos &&
        fits_any({"*/last_changed", "*/friendly_name", "homeassistant/*/state"}, topic))
      seen.insert({"Home Assistant", announced_mapping, base_before(domain, "homeassistant"), home_assistant_advice});
  if (fits_any({"*/_CLIENTS/ZWAVE_GATEWAY-*"}, topic))
    seen.insert({"Z-Wave JS UI", announced_mapping, "", zwave_advice});
  if (fits_any({"homeassistant/*/config"}, topic)) seen.insert({"devices that announce themselves", announced_mapping});
  recognise_tasmota(topic, seen);
  if (fits_any({"shellies/*", "shelly*/online"}, topic)) seen.insert({"Shelly", shelly_mapping});
  if (fits_any({"events/*/*"}, topic)) seen.insert({"JSON below events/", "json"});
}

Result<SubscribePlan> plan_subscribing(const config::Table& root, const io::MqttOptions& server,
                                       const std::string& password_file, const Survey& survey) {
  std::vector<config::Table> inputs = root.tables("input");
  std::set<std::string> names;
  for (const config::Table& input : inputs) names.insert(name_of_input(input));
  std::erase_if(inputs, [&](const config::Table& input) { return !is_at_server(input, server); });
  const std::set<std::string> unread = unread_shellies(survey.shelly_prefixes, inputs);
  SeenSenders seen = survey.senders;
  if (!unread.empty()) seen.insert({"Shelly", shelly_mapping});
  SubscribePlan plan;
  plan.advice = mosquitto_advice;
  for (std::set<std::string_view> titles; const SeenSender& one : seen) {
    if (!titles.insert(one.title).second) continue;
    plan.report += fmt::format("Found {}.\n", one.title);
    plan.advice += one.advice;
  }
  for (const SeenSender& sender : one_for_each_input(seen)) {
    const auto known =
        std::ranges::find_if(inputs, [&](const config::Table& one) { return reads_sender(one, sender); });
    if (known != inputs.end() && is_hub_sender(sender) && known->text("kind", "") == "mqtt-proxy")
      return Error{Code::invalid, fmt::format("the proxy {} has a mapping like {}, so messages would be stored twice; "
                                              "docs/connect/hubs.md says how to move a hub from behind the proxy",
                                              name_of_input(*known), sender.mapping)};
    if (known != inputs.end()) {
      plan.report += kept_input_report(*known, unread);
      continue;
    }
    if (const auto other = reader_elsewhere(root, server, sender, one_for_each_input(seen))) {
      plan.report += doubling_warning(*other, sender);
      continue;
    }
    std::string name = family_of(sender.mapping);
    for (int number = 2; !names.insert(name).second; ++number)
      name = fmt::format("{}-{}", family_of(sender.mapping), number);
    plan.inputs += subscriber_table(name, sender, server, password_file, unread);
    plan.report += fmt::format("Added the input {} with the mapping {}.\n", name, sender.mapping);
  }
  const auto lacks_input = [](const config::Table& command) { return !command.has("input"); };
  if (!plan.inputs.empty() && names.size() > 1 && std::ranges::any_of(root.tables("command"), lacks_input))
    return Error{Code::invalid, "with several inputs, each [[command]] table needs the key `input`; add that first"};
  for (const config::Table& input : inputs)
    if (!server.user.empty() && input.text("kind", "mqtt") == "mqtt" && !input.has("user"))
      plan.report +=
          fmt::format("The input {} has no login at this server: give it one, or remove it.\n", name_of_input(input));
  return plan;
}

}  // namespace edgelog::agent
