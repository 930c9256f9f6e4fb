// Performs what HubWatch decides, and stores the changes of entities that no further message completes.
#include <utility>

#include "edge-agent/agent/hub_status.h"
#include "edge-agent/agent/intake.h"

namespace edgelog::agent {

void Intake::note_hubs(std::span<const Translated> messages, Bytes payload) {
  const HubRule& hub = mapping().hub;
  if (hub.name.empty()) return;
  for (const Translated& message : messages) {
    if (message.detector) keep_notes(hubs_.found_detector(message.device, message.hub));
    if (message.verdict != Mapped::Verdict::events) continue;
    keep_notes(hubs_.stored(message.device, message.events.front()));
    const bool is_sign_of_life = !hub.retained && message.hub == hub.name && !message.snapshot && !topic_.empty();
    if (is_sign_of_life && hubs_.away_since()) keep_notes(hubs_.said(driver_.now().now, hub.topic, {hub.name, true}));
  }
  std::optional<EntityStep::HubStatus> status = entities().step().status;
  // An empty message clears the status of a hub that was removed.
  if (!topic_.empty() && topic_ == hub.topic)
    if (const auto online = payload.empty() ? std::optional(true) : says_online(as_text(payload)))
      status = EntityStep::HubStatus{hub.name, *online};
  if (status) keep_notes(hubs_.said(driver_.now().now, topic_, *status));
  keep_notes(entities().commit());
}

// `note` runs within the events' transaction. Without room for them it does not, so they are due again.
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
  if (!step.events.empty()) take_unprompted(step.events, [&](std::span<Translated>) { keep_notes(step.notes); });
}

}  // namespace edgelog::agent
