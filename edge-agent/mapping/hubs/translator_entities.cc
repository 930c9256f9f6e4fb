// The translator's messages that no rule makes: those of entities and hubs, and alarms of unknown age.
#include <fmt/format.h>

#include <utility>

#include "common/base/hash.h"
#include "edge-agent/mapping/json_text.h"
#include "edge-agent/mapping/standing_alarms.h"
#include "edge-agent/mapping/translator.h"

namespace edgelog::agent {

std::span<Translated> Translator::translate_snapshot(std::string_view topic, std::span<const Payload> payloads,
                                                     bool is_first, WallMillis now) {
  const TopicRule* const rule = mapping_->match(topic, captures_, true);
  const bool is_read = rule != nullptr && !rule->sparkplug;  // An old birth must not replace the one that we know.
  first_ = is_first;
  const std::span<Translated> messages = translate(topic, payloads, !is_read, now);
  first_ = false;
  if (!is_read) return messages;
  for (Translated& message : messages) {
    std::size_t kept = 0;
    for (MappedEvent& event : std::span(message.events).first(message.count))
      if (is_first && mark_standing_alarm(event.value)) std::swap(event, message.events[kept++]);
    message.count = kept;
    message.verdict = kept > 0 ? Mapped::Verdict::events : Mapped::Verdict::ignored;
    message.snapshot = true;
    message.numbered = message.follows = false;  // An old number would make all since then look lost.
  }
  return messages;
}

// The payload's own message stays ignored, so that no dead letter or sample shows what else it holds.
void Translator::translate_entities(const Payload& payload, bool old) {
  entities_->read(*mapping_, topic_, trim_payload(as_text(payload.bytes)), old);
  if (old && !first_ && entities_->announced().names(topic_)) return;
  for (const EntityEvent& event : entities_->step().events) add_event(event);
}

std::span<Translated> Translator::translate_events(std::span<const EntityEvent> events, WallMillis now) {
  now_ = now;
  count_ = 0;
  for (const EntityEvent& event : events) add_event(event);
  return {messages_.data(), count_};
}

void Translator::add_event(const EntityEvent& event) {
  constexpr WallMillis earliest{1'420'070'400'000};  // 2015, as in a mapping's [time]
  Translated& message = add_message({});
  message.device = event.device;
  message.key = fmt::format("{}/{}", site_, event.device);
  message.hub = event.hub;
  message.detector = !event.hub.empty() && is_of_detector(event.value);
  message.snapshot = event.old;
  MappedEvent made{event.stream, event.sensor.empty() ? message.key : message.key + '/' + event.sensor, event.value};
  const bool is_unheard = (event.sensor == "online" || event.stream == "alarms") &&
                          event.value.find(R"("online":false)") != std::string::npos;
  if (event.old && !is_unheard && !mark_standing_alarm(made.value)) return;
  message.time = event.time.empty()
                     ? DeviceTime{}
                     : read_device_time(event.time, TimeFormat::any, earliest, now_, mapping_->time.zone.get());
  // A hub that starts publishes its states again, with the times that they had.
  message.toggles = message.time.trust == ClockTrust::ok;
  if (message.toggles) message.identity = fnv1a(event.value, fnv1a(event.time));
  message.verdict = Mapped::Verdict::events;
  message.events = {std::move(made)};
  message.count = 1;
}

}  // namespace edgelog::agent
