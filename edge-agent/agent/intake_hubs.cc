// Performs what HubWatch decides, and stores the changes of entities that no further message completes.
#include <algorithm>
#include <utility>

#include "edge-agent/agent/hub_status.h"
#include "edge-agent/agent/intake.h"
#include "edge-agent/agent/renamed_detectors.h"

namespace edgelog::agent {
namespace {

// Only a running Zigbee2MQTT publishes there, and it retains none of it.
bool is_voice_of_bridge(std::string_view hub_topic, std::string_view topic) {
  const std::string_view bridge = hub_topic.substr(0, hub_topic.rfind('/'));
  if (!topic.starts_with(bridge)) return false;
  topic.remove_prefix(bridge.size());
  return topic == "/logging" || topic.starts_with("/response/");
}

}  // namespace

void Intake::note_hubs(std::span<const Translated> messages, Bytes payload) {
  const HubRule& hub = mapping().hub;
  if (hub.name.empty()) return;
  for (const Translated& message : messages) {
    if (message.detector) keep_notes(hubs_.found_detector(message.device, message.hub));
    if (message.verdict != Mapped::Verdict::events) continue;
    keep_notes(hubs_.stored(message.device, message.events.front()));
    if (message.detector && !mapping().models.list_topic.empty()) {
      for (const MappedEvent& event : std::span(message.events).first(message.count)) {
        const std::string sensor = event.key.substr(std::min(message.key.size() + 1, event.key.size()));
        keep_notes(note_alarm_states(notes_, {message.device, sensor, event.stream, event.value}));
      }
    }
    const bool is_sign_of_life = !hub.retained && message.hub == hub.name && !message.snapshot && !topic_.empty();
    if (is_sign_of_life && hubs_.away_since()) keep_notes(hubs_.said(driver_.now().now, hub.topic, {hub.name, true}));
  }
  keep_notes(note_rename(notes_, hub.topic, topic_, as_text(payload)));
  std::optional<EntityStep::HubStatus> status = entities().step().status;
  // An empty message clears the status of a hub that was removed.
  if (!topic_.empty() && topic_ == hub.topic)
    if (const auto online = payload.empty() ? std::optional(true) : says_online(as_text(payload)))
      status = EntityStep::HubStatus{hub.name, *online};
  // The will of an old connection can follow the `online` of a new one. A hub that stops still logs for a moment.
  const auto away = hubs_.away_since();
  if (away && driver_.now().now - *away >= HubWatch::restart_time && is_voice_of_bridge(hub.topic, topic_))
    keep_notes(hubs_.said(driver_.now().now, hub.topic, {hub.name, true}));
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

void Intake::tend() {
  if (mapping().hub.name.empty()) return;
  const Instant now = driver_.now().now;
  entities().complete(mapping(), now);
  if (!entities().step().notes.empty())
    take_unprompted(entities().step().events, [this](std::span<Translated> messages) { note_hubs(messages, {}); });

  keep_notes(hubs_.keep_only(
      [&](std::string_view topic) { return topic == mapping().hub.topic || entities().is_state(mapping(), topic); }));
  EntityStep step = hubs_.due(now, [&](std::string_view device) {
    const DeviceModels& models = translator_.device_models();
    return mapping().entities.used() ? entities().has_device(device) : models.empty() || !models.find(device).empty();
  });
  for (EntityEvent& event : step.events) event.stream = mapping().hub.stream;

  // No later message repeats these, so they wait for room even in a stream that drops.
  const auto take_if_room = [this](const EntityStep& due) {
    if (due.events.empty()) return keep_notes(due.notes);
    const Outcome room = begin_group(translator_.translate_events(due.events, driver_.core().best_time(driver_.now())));
    if (room != Outcome::blocked) driver_.end_group(std::nullopt);
    if (room == Outcome::taken) take_unprompted(due.events, [&](std::span<Translated>) { keep_notes(due.notes); });
    driver_.settle();
  };
  take_if_room(step);
  take_if_room(all_clears_due(notes_));
}

}  // namespace edgelog::agent
