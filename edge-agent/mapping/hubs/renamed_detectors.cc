#include "edge-agent/mapping/hubs/renamed_detectors.h"

#include <fmt/format.h>

#include "common/fleet/alarm_kinds.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/retained_states.h"

namespace edgelog::agent {
namespace {

// Both are followed by DEVICE#SENSOR#STREAM#FIELD. No MQTT topic has a `#`.
constexpr char sounding_note = 'V', all_clear_note = 'X';

template <class Use>
void each_note_below(const InputNotes& notes, const std::string& prefix, Use use) {
  const auto& all = notes.values();
  for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix); ++at)
    use(at->first, std::string_view(at->first).substr(prefix.size()));
}

}  // namespace

std::string note_alarm_states(const InputNotes& notes, const EntityEvent& event) {
  std::string entries;
  const auto object = json::Object::parse(event.value);
  if (!object) return entries;
  for (const json::Field& field : *object) {
    if (find_alarm_kind(field.name) == nullptr) continue;
    const std::string alarm = fmt::format("#{}#{}#{}", event.sensor, event.stream, field.name);
    const std::string key = fmt::format("{}{}{}", sounding_note, event.device, alarm);
    Attributes names = Attributes::decode(notes.find(key));
    if (field.value.raw == "true" && !names.has(event.device) && notes.values().size() < retained_topics_max) {
      names.set(event.device, "1");
      entries += InputNotes::entry(key, names.encode());
    } else if (field.value.raw == "false" && !names.values.empty()) {
      entries += InputNotes::entry(key, {});
      names.values.erase(event.device);
      for (const auto& one : names.values)
        entries += InputNotes::entry(fmt::format("{}{}{}", all_clear_note, one.first, alarm), "1");
    }
  }
  return entries;
}

std::string note_rename(const InputNotes& notes, std::string_view hub_topic, std::string_view topic,
                        std::string_view payload) {
  const std::string_view bridge = hub_topic.substr(0, hub_topic.rfind('/'));
  if (!topic.starts_with(bridge) || topic.substr(bridge.size()) != "/response/device/rename") return {};
  const auto answer = json::Object::parse(payload);
  if (!answer || answer->value("status").text != "ok") return {};
  const json::Object data = answer->object("data");
  return note_rename(notes, {data.text("from"), data.text("to")});
}

std::string note_rename(const InputNotes& notes, const EntityStep::Rename& rename) {
  const std::string_view from = rename.from, to = rename.to;
  std::string entries;
  each_note_below(notes, fmt::format("{}{}#", sounding_note, from), [&](const std::string& key, std::string_view rest) {
    const std::string moved = fmt::format("{}{}#{}", sounding_note, to, rest);
    const Attributes names = Attributes::decode(std::string(notes.find(key)).append(notes.find(moved)));
    entries += InputNotes::entry(key, {});
    entries += InputNotes::entry(moved, names.encode());
  });
  return entries;
}

EntityStep all_clears_due(const InputNotes& notes) {
  EntityStep step;
  each_note_below(notes, std::string(1, all_clear_note), [&](const std::string& key, std::string_view rest) {
    step.notes += InputNotes::entry(key, {});
    if (!notes.find(fmt::format("{}{}", sounding_note, rest)).empty()) return;  // The name's new bearer sounds too.
    EntityEvent event{};
    for (std::string* part : {&event.device, &event.sensor, &event.stream}) *part = text::take_until(rest, '#');
    event.value = json::Builder().boolean(rest, false).json();
    step.events.push_back(std::move(event));
  });
  return step;
}

}  // namespace edgelog::agent
