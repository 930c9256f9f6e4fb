// Performs what HubWatch decides, and stores the changes of entities that no further message completes.
#include <algorithm>
#include <utility>

#include "edge-agent/agent/intake.h"
#include "edge-agent/mapping/hubs/hub_status.h"
#include "edge-agent/mapping/hubs/renamed_detectors.h"

namespace edgelog::agent {
namespace {

// A hub that stops still logs for a moment.
constexpr Duration last_words_time = seconds(5);
constexpr Duration advice_pause = seconds(15);

// Only a running Zigbee2MQTT publishes there, and it retains none of it.
bool is_voice_of_bridge(std::string_view hub_topic, std::string_view topic) {
  const std::string_view bridge = hub_topic.substr(0, hub_topic.rfind('/'));
  if (!topic.starts_with(bridge)) return false;
  topic.remove_prefix(bridge.size());
  return topic == "/logging" || topic.starts_with("/response/");
}

bool may_be_renamed_detector(const Mapping& mapping, const Translated& message) {
  if (mapping.entities.used()) return message.events.front().stream == alarms_stream;
  return message.detector && !mapping.models.list_topic.empty();
}

HubWatch::Backlog backlog_of_stream(const Agent& core, std::string_view topic) {
  for (const StreamStatus& one : core.status())
    if (one.state.topic == topic)
      return {one.state.oldest.value(), one.state.newest.value(), one.evicted_before.value()};
  return {};
}

}  // namespace

void Intake::note_hubs(std::span<const Translated> messages, Bytes payload) {
  const HubRule& hub = mapping().hub;
  if (hub.name.empty()) return;
  for (const Translated& message : messages) {
    if (message.detector) keep_notes(hubs_.found_detector(message.device, message.hub));
    if (message.verdict != Mapped::Verdict::events) continue;
    keep_notes(hubs_.stored(message.device, message.events.front()));
    if (may_be_renamed_detector(mapping(), message)) {
      for (const MappedEvent& event : std::span(message.events).first(message.count)) {
        const std::string sensor = event.key.substr(std::min(message.key.size() + 1, event.key.size()));
        keep_notes(note_alarm_states(notes_, {message.device, sensor, event.stream, event.value}));
      }
    }
    if (message.snapshot || topic_.empty()) continue;
    if (!is_changed_snapshot_) keep_notes(hubs_.relayed(message.hub));
    if (!hub.retained && message.hub == hub.name && hubs_.away_since())
      keep_notes(hubs_.said(driver_.now().now, hub.topic, {hub.name, true}));
  }
  keep_notes(note_rename(notes_, hub.topic, topic_, as_text(payload)));
  if (const auto& rename = entities().step().rename) keep_notes(note_rename(notes_, *rename));
  std::optional<EntityStep::HubStatus> status = entities().step().status;
  // An empty message clears the status of a hub that was removed.
  if (!topic_.empty() && topic_ == hub.topic)
    if (const auto online = says_online(as_text(payload)); online || payload.empty())
      status = EntityStep::HubStatus{hub.name, online};
  // The will of an old connection can follow the `online` of a new one.
  const auto away = hubs_.away_since();
  if (away && driver_.now().now - *away >= last_words_time && is_voice_of_bridge(hub.topic, topic_))
    keep_notes(hubs_.said(driver_.now().now, hub.topic, {hub.name, true}));
  // A gateway that was retired before the agent came has left its `offline` at the server.
  if (status && status->online == false && messages.front().snapshot && !hubs_.has_spoken(topic_)) status.reset();
  if (status) keep_notes(hubs_.said(driver_.now().now, topic_, *status));
  keep_notes(entities().commit());
}

// `note` runs within the events' transaction. While their stream blocks it does not, so they are due again.
void Intake::take_unprompted(std::span<const EntityEvent> events,
                             const std::function<void(std::span<Translated>)>& note) {
  topic_ = {};
  const std::span<Translated> messages = translator_.translate_events(events, driver_.core().best_time(driver_.now()));
  if (begin_group(messages) == Outcome::blocked) return;
  take_all(messages);
  note(messages);
  driver_.end_group(std::nullopt);
  translator_.release();
  driver_.settle();
}

// No later message repeats these, so they wait for room even in a stream that drops.
void Intake::take_if_room(std::span<const EntityEvent> events, const std::function<void(std::span<Translated>)>& note) {
  if (events.empty()) return;
  const Outcome room = begin_group(translator_.translate_events(events, driver_.core().best_time(driver_.now())));
  if (room != Outcome::blocked) driver_.end_group(std::nullopt);
  if (room == Outcome::taken) take_unprompted(events, note);
  driver_.settle();
}

void Intake::tend() {
  if (mapping().hub.name.empty()) return;
  const Instant now = driver_.now().now;
  if (now >= advise_at_) {
    advice_ = mapping().entities.used() ? advise_on(entities()) : std::vector<EntityAdvice>();
    advise_at_ = now + advice_pause;
  }
  const auto note_entities = [this](std::span<Translated> messages) { note_hubs(messages, {}); };
  entities().complete(mapping(), now);
  if (!entities().step().notes.empty()) take_unprompted(entities().step().events, note_entities);
  entities().expire(mapping(), now);
  take_if_room(entities().step().events, note_entities);

  keep_notes(hubs_.keep_only(
      [&](std::string_view topic) { return topic == mapping().hub.topic || entities().is_state(mapping(), topic); }));
  const HubWatch::Backlog backlog = backlog_of_stream(driver_.core(), mapping().hub.stream);
  keep_notes(hubs_.review(now, backlog));
  const auto exists = [&](std::string_view device) {
    const DeviceModels& models = translator_.device_models();
    return mapping().entities.used() ? entities().has_device(device) : models.empty() || !models.find(device).empty();
  };
  EntityStep reports = hubs_.due(now, exists, backlog.next);
  for (EntityEvent& event : reports.events) event.stream = mapping().hub.stream;
  take_if_room(reports.events, [&](std::span<Translated>) { keep_notes(reports.notes); });

  const EntityStep all_clears = all_clears_due(notes_);
  if (all_clears.events.empty()) keep_notes(all_clears.notes);
  take_if_room(all_clears.events, [&](std::span<Translated>) { keep_notes(all_clears.notes); });
}

}  // namespace edgelog::agent
