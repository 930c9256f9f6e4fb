#include "edge-agent/adapters/enrolment/subscribe_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "common/text/printable.h"
#include "common/text/utf8.h"
#include "edge-agent/adapters/enrolment/input_topics.h"
#include "edge-agent/adapters/enrolment/inputs_max.h"
#include "edge-agent/adapters/enrolment/same_machine.h"
#include "edge-agent/adapters/enrolment/shelly_prefixes.h"
#include "edge-agent/mapping/topic_filters.h"

namespace edgelog::agent {
namespace {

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
  std::string mapping = input.text("mapping", "json");
  if (const auto file = config::Document::from_file(input.locate(mapping)))
    mapping = file->root().text("extends", file->root().text("name", ""));
  return family_of(mapping);
}

bool reads_sender(const config::Table& input, const SeenSender& sender) {
  const std::string family = family_of(sender.mapping), base = input.text("base_topic", family);
  return mapping_family_of(input) == family &&
         (sender.mapping == announced_mapping || base == (sender.base_topic.empty() ? family : sender.base_topic));
}

bool is_hub_sender(const SeenSender& sender) {
  return sender.mapping == announced_mapping || sender.mapping == "zigbee2mqtt";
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

// It is empty if the input has these filters already.
std::string filters_line(const std::vector<std::string>& present, const std::vector<std::string>& needed) {
  return needed == present ? "" : fmt::format("filters = {}\n", config::write_texts(needed));
}

std::string subscriber_table(const std::string& name, const SeenSender& sender, const io::MqttOptions& server,
                             const std::string& password_file, const std::string& filters) {
  std::string table = "\n[[input]]\n";
  const auto add = [&](std::string_view key, const std::string& value) {
    if (!value.empty()) table += fmt::format("{} = {}\n", key, config::write_text(value));
  };
  add("name", name);
  add("kind", "mqtt");
  add("mapping", std::string(sender.mapping));
  add("base_topic", sender.base_topic);
  table += filters;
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
    const std::vector<std::string> filters = topics_of_input(input).filters;
    std::erase_if(prefixes, [&](const std::string& prefix) { return covers_shelly(filters, prefix); });
  }
  return prefixes;
}

std::string first_and_more(const std::string& first, std::size_t count) {
  return text::printable(first) + (count > 1 ? fmt::format(" (and {} more)", count - 1) : "");
}

std::string missed_senders(const std::string& first, std::size_t count) {
  return "The agent misses the messages and alarms of " + first_and_more(first, count);
}

// Where a line begins; the first is 1.
std::size_t offset_of_line(std::string_view content, std::size_t line) {
  std::size_t at = 0;
  for (; line > 1 && at < content.size(); --line) at = std::min(content.find('\n', at), content.size() - 1) + 1;
  return at;
}

// The levels around a Tasmota's Topic are not in its key, so one device would end the alarms of another.
std::string namesakes_warning(const std::set<TasmotaDevice>& devices) {
  std::map<std::string, std::vector<std::string>> by_key;
  for (const TasmotaDevice& device : devices) by_key[device.key()].push_back(text::printable(device.name()));
  std::string lines;
  for (const auto& [key, names] : by_key)
    if (names.size() > 1) lines += fmt::format("  SITE/{}: {}\n", text::printable(key), fmt::join(names, ", "));
  if (lines.empty()) return lines;
  return "These Tasmota devices share a key, so their readings and alarms would mix:\n" + lines +
         "  Give each its own Topic. Clear the retained LWT of a topic that is no longer used, with mosquitto_pub -r "
         "-n.\n";
}

class SubscribePlanner {
 public:
  SubscribePlanner(const config::Table& root, const io::MqttOptions& server, const std::string& password_file)
      : root_(root), server_(server), password_file_(password_file), inputs_(root.tables("input")) {
    for (const config::Table& input : inputs_) names_.insert(name_of_input(input));
    std::erase_if(inputs_, [&](const config::Table& input) { return !is_at_server(input, server); });
  }

  Result<SubscribePlan> make(const Survey& survey) {
    shellies_ = unread_shellies(survey.shelly_prefixes, inputs_);
    SeenSenders seen = survey.senders;
    if (!shellies_.empty()) seen.insert({"Shelly", shelly_mapping});
    name_senders(seen);
    if (!survey.tasmotas.empty()) plan_.report += "Found Tasmota.\n";
    senders_ = one_for_each_input(seen);
    for (const SeenSender& sender : senders_) TRY(plan_sender(sender));
    check_statestreams(seen);
    plan_tasmotas(survey.tasmotas);
    plan_.missed += namesakes_warning(survey.tasmotas);
    if (survey.is_cut_off)
      plan_.missed += fmt::format("The agent may miss senders beyond the first {} of a kind.\n", seen_of_a_kind_max);
    const auto lacks_input = [](const config::Table& command) { return !command.has("input"); };
    if (!plan_.inputs.empty() && names_.size() > 1 && std::ranges::any_of(root_.tables("command"), lacks_input))
      return Error{Code::invalid, "with several inputs, each [[command]] table needs the key `input`; add that first"};
    for (const config::Table& input : inputs_)
      if (!server_.user.empty() && input.text("kind", "mqtt") == "mqtt" && !input.has("user"))
        plan_.report +=
            fmt::format("The input {} has no login at this server: give it one, or remove it.\n", name_of_input(input));
    return std::move(plan_);
  }

 private:
  void name_senders(const SeenSenders& seen) {
    plan_.advice = mosquitto_advice;
    for (std::set<std::string_view> titles; const SeenSender& one : seen) {
      if (!titles.insert(one.title).second) continue;
      plan_.report += fmt::format("Found {}.\n", one.title);
      plan_.advice += one.advice;
    }
  }

  Status plan_sender(const SeenSender& sender) {
    const auto known = std::ranges::find_if(inputs_, [&](const auto& one) { return reads_sender(one, sender); });
    const bool lacks_shellies = sender.mapping == shelly_mapping && !shellies_.empty();
    if (known == inputs_.end()) {
      const auto usual = topics_of_new_input(std::string(sender.mapping), sender.base_topic).filters;
      add_input(sender, usual, lacks_shellies ? with_shelly_prefixes(usual, shellies_) : usual);
      return Ok{};
    }
    if (is_hub_sender(sender) && known->text("kind", "") == "mqtt-proxy")
      return Error{Code::invalid, fmt::format("the proxy {} has a mapping like {}, so messages would be stored twice; "
                                              "docs/connect/hubs.md says how to move a hub from behind the proxy",
                                              name_of_input(*known), sender.mapping)};
    keep_input(*known);
    if (!lacks_shellies) return Ok{};
    widen_input(*known, with_shelly_prefixes(topics_of_input(*known).filters, shellies_),
                first_and_more(*shellies_.begin(), shellies_.size()));
    return Ok{};
  }

  // An input reads one Statestream, and a second one would store all that announces itself twice.
  void check_statestreams(const SeenSenders& seen) {
    const auto planned = std::ranges::find(senders_, announced_mapping, &SeenSender::mapping);
    if (planned == senders_.end()) return;
    std::set<std::string> unread;
    for (const SeenSender& one : seen)
      if (one.mapping == announced_mapping && !one.base_topic.empty()) unread.insert(one.base_topic);
    bool is_new = true;
    for (const config::Table& input : inputs_)
      if (reads_sender(input, *planned)) {
        is_new = false;
        unread.erase(topics_of_input(input).mapping.entities.statestream);
      }
    if (is_new) unread.erase(planned->base_topic);
    for (const std::string& base : unread)
      plan_.missed += missed_senders("the Statestream below " + base, 1) +
                      ". Give it and the input with the mapping homeassistant one base_topic.\n";
  }

  // One FullTopic can be written in many ways, so this asks each input's mapping.
  void plan_tasmotas(std::set<TasmotaDevice> unread) {
    std::vector<std::string> taken;
    for (const config::Table& input : inputs_) {
      if (mapping_family_of(input) != tasmota_mapping) continue;
      const InputTopics topics = topics_of_input(input);
      check_tasmota_input(input, topics, unread);
      taken.insert(taken.end(), topics.filters.begin(), topics.filters.end());
    }
    std::map<std::string, std::vector<TasmotaDevice>> by_base_topic;
    for (const TasmotaDevice& device : unread) by_base_topic[device.base_topic()].push_back(device);
    for (const auto& [base_topic, devices] : by_base_topic) add_tasmota_input(base_topic, devices, taken);
  }

  // Takes the devices for which its mapping has rules out of `unread`. A proxy gets all that passes through it.
  void check_tasmota_input(const config::Table& input, const InputTopics& topics, std::set<TasmotaDevice>& unread) {
    std::vector<std::string> needed = topics.filters, missed;
    const auto is_its_own = [&](const TasmotaDevice& device) {
      if (!topics.has_rule_for(device.readings_topic())) return false;
      if (input.text("kind", "mqtt") != "mqtt" || device.completed(topics.filters) == topics.filters) return true;
      needed = device.completed(std::move(needed));
      missed.push_back(device.name());
      return true;
    };
    if (std::erase_if(unread, is_its_own) > 0) keep_input(input);
    if (!missed.empty()) widen_input(input, needed, first_and_more(missed.front(), missed.size()));
  }

  void add_tasmota_input(const std::string& base_topic, const std::vector<TasmotaDevice>& devices,
                         const std::vector<std::string>& taken) {
    const InputTopics usual = topics_of_new_input(std::string(tasmota_mapping), base_topic);
    std::vector<std::string> needed = usual.filters;
    for (const TasmotaDevice& device : devices) needed = device.completed(std::move(needed));
    const auto is_doubled = [&](const std::string& theirs) {
      return std::ranges::any_of(needed, [&](const std::string& ours) { return filter_covers(ours, theirs); });
    };
    if (usual.has_rule_for(devices.front().readings_topic()) && std::ranges::none_of(taken, is_doubled))
      return add_input({{}, tasmota_mapping, base_topic}, usual.filters, needed);
    plan_.missed += missed_senders(devices.front().name(), devices.size()) +
                    ". Add an input with its FullTopic as base_topic by hand: docs/connect/mappings.md.\n";
  }

  void add_input(const SeenSender& sender, const std::vector<std::string>& usual,
                 const std::vector<std::string>& needed) {
    if (const auto other = reader_elsewhere(root_, server_, sender, senders_)) {
      plan_.missed += doubling_warning(*other, sender);
      return;
    }
    if (names_.size() >= inputs_max) {
      plan_.missed +=
          fmt::format("{}: a site has at most {} inputs.\n",
                      missed_senders(fmt::format("{} below {}", sender.mapping, sender.base_topic), 1), inputs_max);
      return;
    }
    std::string name = family_of(sender.mapping);
    for (int number = 2; !names_.insert(name).second; ++number)
      name = fmt::format("{}-{}", family_of(sender.mapping), number);
    plan_.inputs += subscriber_table(name, sender, server_, password_file_, filters_line(usual, needed));
    std::ranges::copy(needed, std::back_inserter(plan_.filters));
    plan_.report += fmt::format("Added the input {} with the mapping {}.\n", name, sender.mapping);
  }

  void keep_input(const config::Table& input) {
    if (input.text("kind", "mqtt") == "mqtt" && input.text("user", "") == server_.user)
      std::ranges::copy(topics_of_input(input).filters, std::back_inserter(plan_.filters));
    plan_.report += fmt::format("Kept the input {}, which has the mapping {}.\n", name_of_input(input),
                                input.text("mapping", "json"));
  }

  void widen_input(const config::Table& input, const std::vector<std::string>& needed, const std::string& senders) {
    const char* const key = input.has("filters") ? "filters" : "mapping";
    const auto [first, last] = input.lines(key);
    plan_.edits.push_back({name_of_input(input), filters_line({}, needed), key, first, last});
    std::ranges::copy(needed, std::back_inserter(plan_.filters));
    plan_.report += fmt::format("Gave the input {} filters for {}.\n", name_of_input(input), senders);
  }

  const config::Table& root_;
  const io::MqttOptions& server_;
  const std::string& password_file_;
  std::vector<config::Table> inputs_;  // at this server
  std::set<std::string> names_;        // of all inputs
  std::set<std::string> shellies_;     // the prefixes that no input gets yet
  SeenSenders senders_;                // one for each input, without Tasmota
  SubscribePlan plan_;
};

}  // namespace

Result<SubscribePlan> plan_subscribing(const config::Table& root, const io::MqttOptions& server,
                                       const std::string& password_file, const Survey& survey) {
  return SubscribePlanner(root, server, password_file).make(survey);
}

Result<std::string> planned_file(std::string content, const SubscribePlan& plan) {
  std::vector<FiltersEdit> edits = plan.edits;
  std::ranges::sort(edits, std::greater{}, &FiltersEdit::first_line);
  if (!edits.empty() && !content.ends_with('\n')) content += '\n';
  for (const FiltersEdit& edit : edits) {
    const std::size_t begin = offset_of_line(content, edit.first_line),
                      end = offset_of_line(content, edit.last_line + 1);
    if (!text::trim(std::string_view(content).substr(begin, end - begin)).starts_with(edit.key))
      return Error{Code::invalid, fmt::format("the input {} has no line of its own for `{}`, so set this there by "
                                              "hand, and run this command again: {}",
                                              edit.input, edit.key, edit.line.substr(0, edit.line.size() - 1))};
    const std::size_t from = edit.key == "filters" ? begin : end;
    content.replace(from, end - from, edit.line);
  }
  return content + plan.inputs;
}

}  // namespace edgelog::agent
