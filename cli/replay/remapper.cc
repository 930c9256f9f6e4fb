#include "cli/replay/remapper.h"

#include <fmt/core.h>

#include "common/json/writer.h"
#include "common/text/base64.h"
#include "common/uplink/names.h"
#include "edge-agent/adapters/json_parser.h"
#include "edge-agent/mapping/translator.h"
#include "ops/model/losses.h"
#include "ops/model/object.h"

namespace edgelog::ops::replaying {
namespace {

constexpr std::size_t replayed_message_bytes_max = 512 << 10, event_framing_bytes = 400;

Error stuck_because(std::string reason) { return {Code::invalid, std::move(reason)}; }

bool has_line_for_models(const agent::TopicRule& rule, std::string_view payload) {
  const auto is_for_payload = [payload](const agent::ValueRule& line) {
    return !line.models.empty() && payload.find(json::quoted(line.field)) != std::string_view::npos;
  };
  return std::ranges::any_of(
      rule.events, [&](const agent::EventRule& event) { return std::ranges::any_of(event.value, is_for_payload); });
}

// A site learns some things from other messages, which the server does not have.
Status check_needs_no_site(const agent::Mapping& mapping, std::string_view topic, std::string_view payload) {
  agent::Captures captures;
  const agent::TopicRule* const rule = mapping.match(topic, captures, true);
  if (rule == nullptr ? mapping.entities.used() : mapping.device_classes && !rule->ignore)
    return stuck_because("only the site knows the entities that its devices have announced");
  if (rule == nullptr) return Ok{};
  if (rule->sparkplug) return stuck_because("only the site knows the births that a Sparkplug message refers to");
  if (!mapping.models.list_topic.empty() && has_line_for_models(*rule, payload))
    return stuck_because("it depends on the device's model, which only the site knows");
  return Ok{};
}

Result<std::string> whole_payload_in(const Object& told) {
  if (told.text("reason") == "unresolved")
    return stuck_because("it is an event that may have been stored (unresolved), so a replay could repeat it");
  if (!told.has("input") || !told.has("topic")) return stuck_because("it is no message that a mapping can read");
  const std::string payload = told.has("payload")
                                  ? told.text("payload", json::Object::no_limit)
                                  : text::from_base64(told.text("payload_base64", json::Object::no_limit)).value_or("");
  if (told.count("bytes") > std::ssize(payload)) return stuck_because("its payload was cut at 16 KiB, or at a secret");
  return payload;
}

// Agents of 0.9 kept an element without the list around it.
bool may_lack_envelope(const agent::Mapping& mapping, std::string_view topic, const agent::Translated& message) {
  agent::Captures captures;
  const agent::TopicRule* const rule = mapping.match(topic, captures, true);
  return rule != nullptr && message.count > 0 && message.element.empty() &&
         (!rule->common.empty() || !rule->split.empty());
}

Status add_events(const agent::Translated& message, const Letter& letter, Remapped& remapped) {
  if (message.verdict == agent::Mapped::Verdict::refused) {
    const bool is_detailed = !message.detail.empty() && message.reason != agent::reason_no_rule;
    return stuck_because(fmt::format("the mapping still refuses it: {}{}{:.100}", message.reason,
                                     is_detailed ? " " : "", is_detailed ? message.detail : ""));
  }
  const bool has_own_time = message.time.trust == agent::ClockTrust::ok && message.time.at;
  const std::int64_t time_ms = has_own_time ? message.time.at->value() : letter.arrival_ms;
  for (const agent::MappedEvent& event : std::span(message.events).first(message.count)) {
    if (!event.key.starts_with(remapped.site + '/')) return stuck_because("the mapping gives it no device");
    remapped.events.push_back(
        {event.stream, event.key, event.value, time_ms, !has_own_time && letter.is_time_uncertain});
  }
  return Ok{};
}

Result<importing::Target> target_for_replay(Cluster& cluster, const std::string& topic) {
  if (!uplink::valid_event_topic(topic) || is_dead_letter_topic(topic))
    return Error{Code::locked, fmt::format("the mapping sends it to {}, which is no topic for events", topic)};
  if (!cluster.topic(topic))
    return Error{Code::locked, fmt::format("there is no topic {0}; run: edgelog topic create {0}", topic)};
  auto target = importing::check_target(cluster, topic);
  if (target) return target;
  const std::string& what = target.error().what;
  return Error{target.error().code, what.substr(0, what.find("; choose another --topic"))};
}

}  // namespace

struct Remapper::Bench {
  Bench(agent::Mapping mapping, std::string site)
      : translator(std::move(mapping), std::move(site), replayed_message_bytes_max,
                   [this](Bytes document, agent::JsonObject& out) { return parser.parse(document, out); }) {}

  agent::JsonParser parser{replayed_message_bytes_max};
  agent::Translator translator;
};

Remapper::Remapper(Cluster& cluster, SiteMappings mappings) : cluster_(cluster), mappings_(std::move(mappings)) {}

Remapper::~Remapper() = default;

void Remapper::forget_targets() {
  targets_.clear();
  erased_.clear();
}

Result<Remapper::Bench*> Remapper::bench_for(const Letter& letter, const std::string& site) {
  constexpr std::size_t benches_max = 100;
  const std::array key{letter.agent, letter.input, site};
  if (!benches_.contains(key)) {
    if (benches_.size() >= benches_max) benches_.clear();
    if (auto mapping = mappings_.mapping_of(letter))
      benches_.emplace(key, std::make_unique<Bench>(std::move(*mapping), site));
    else
      benches_.emplace(key, mapping.error());
  }
  const auto& bench = benches_.at(key);
  if (!bench) return bench.error();
  return bench->get();
}

Status Remapper::translate(const Letter& letter, Remapped& remapped) {
  const Object told = Object::parse(json_, letter.value);
  const auto payload = TAKE(whole_payload_in(told));
  const auto site = TAKE(mappings_.site_of(letter));
  remapped.site = site;
  const auto bench = TAKE(bench_for(letter, site));
  agent::Translator& translator = bench->translator;
  const std::string topic = told.text("topic", json::Object::no_limit);
  TRY(check_needs_no_site(translator.mapping(), topic, payload));
  const agent::Payload payloads[] = {
      {.bytes = as_bytes(payload),
       .converted = told.has("payload"),
       .position = static_cast<std::size_t>(std::max<std::int64_t>(told.count("position"), 0))}};
  const auto messages = translator.translate(topic, payloads, false, WallMillis{letter.arrival_ms});
  if (may_lack_envelope(translator.mapping(), topic, messages.front()))
    return stuck_because("it may be an element that was kept without the fields around its list");
  for (const agent::Translated& message : messages) TRY(add_events(message, letter, remapped));
  if (messages.size() == 1 && !messages.front().toggles) remapped.identity = messages.front().identity;
  return Ok{};
}

// A batch may have half of a topic's limit before it takes a letter's events, so they must fit the other half.
Result<std::string> Remapper::obstacle_in_topics(const Remapped& remapped) {
  std::map<std::string, std::size_t> bytes;
  for (const ReplayedEvent& event : remapped.events)
    bytes[event.topic] += event.key.size() + event.value.size() + event_framing_bytes;
  for (const auto& [topic, size] : bytes) {
    if (!targets_.contains(topic)) targets_.emplace(topic, target_for_replay(cluster_, topic));
    const auto& target = targets_.at(topic);
    if (!target && target.error().code != Code::locked) return target.error();
    if (!target) return target.error().what;
    if (2 * static_cast<std::int64_t>(size) > target->message_bytes_max)
      return fmt::format("its events are too large for {}; raise max.message.bytes there", topic);
  }
  return std::string();
}

// A request covers what had happened or arrived before it, and a device's clock may be ahead.
bool Remapper::is_erased(const ReplayedEvent& event, const std::string& site, std::int64_t arrival_ms) {
  const std::vector<lake::Request>& requests = target(event.topic).erasures;
  if (requests.empty()) return false;
  importing::ErasedRows& rows = erased_.try_emplace({event.topic, site}, requests, site).first->second;
  const std::int64_t before = rows.count();
  const std::string_view device = std::string_view(event.key).substr(site.size() + 1);
  rows.add({device, event.time_ms, event.value});
  if (arrival_ms < event.time_ms) rows.add({device, arrival_ms, event.value});
  return rows.count() > before;
}

Result<Remapped> Remapper::map(const Letter& letter) {
  Remapped remapped;
  if (const Status translated = translate(letter, remapped); !translated)
    return Remapped{.site = remapped.site, .obstacle = translated.error().what};
  const auto obstacle = TAKE(obstacle_in_topics(remapped));
  if (!obstacle.empty()) return Remapped{.site = remapped.site, .obstacle = obstacle};
  remapped.erased = static_cast<std::int64_t>(std::erase_if(
      remapped.events, [&](const ReplayedEvent& event) { return is_erased(event, remapped.site, letter.arrival_ms); }));
  return remapped;
}

}  // namespace edgelog::ops::replaying
