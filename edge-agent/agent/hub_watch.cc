#include "edge-agent/agent/hub_watch.h"

#include <algorithm>

#include "common/json/builder.h"
#include "edge-agent/agent/retained_states.h"

namespace edgelog::agent {
namespace {

constexpr char away_note = 'H', reported_note = 'R', detector_note = 'D', offline_note = 'O';

std::string hub_key(char kind, std::string_view name) { return std::string(1, kind).append(name); }

std::string hub_entry(const InputNotes& notes, const std::string& key, std::string_view value) {
  return notes.find(key) == value ? "" : InputNotes::entry(key, value);
}

template <class Use>
void each_hub_note(const InputNotes& notes, char kind, Use use) {
  const auto& all = notes.values();
  for (auto at = all.lower_bound(hub_key(kind, {})); at != all.end() && at->first.starts_with(kind); ++at)
    use(at->first.substr(1), at->second);
}

}  // namespace

std::string HubWatch::said(Instant now, std::string_view topic, const EntityStep::HubStatus& status) {
  last_heard_ = status.hub;
  if (status.online)
    away_since_.erase(std::string(topic));
  else
    away_since_.emplace(topic, now);
  return hub_entry(notes_, hub_key(away_note, topic), status.online ? "" : status.hub);
}

std::string HubWatch::found_detector(std::string_view device, std::string_view hub) const {
  return notes_.values().size() < retained_topics_max ? hub_entry(notes_, hub_key(detector_note, device), hub) : "";
}

std::string HubWatch::stored(std::string_view device, const MappedEvent& event) const {
  constexpr std::string_view ending = "/online";
  if (device.ends_with(ending)) device.remove_suffix(ending.size());
  const std::string key = hub_key(offline_note, device);
  if (event.value.find(R"("online":false)") == std::string::npos && event.value != R"({"state":"unavailable"})")
    return notes_.find(key) == event.key ? InputNotes::entry(key, {}) : "";
  return notes_.values().size() < retained_topics_max ? hub_entry(notes_, key, event.key) : "";
}

std::string HubWatch::keep_only(const Holds& is_read) const {
  std::string entries;
  each_hub_note(notes_, away_note, [&](const std::string& topic, const std::string&) {
    if (!is_read(topic)) entries += InputNotes::entry(hub_key(away_note, topic), {});
  });
  return entries;
}

EntityStep HubWatch::due(Instant now, const Holds& exists) {
  std::erase_if(away_since_, [&](const auto& one) { return notes_.find(hub_key(away_note, one.first)).empty(); });
  std::map<std::string, bool> away;  // by hub: for longer than a restart
  each_hub_note(notes_, away_note, [&](const std::string& topic, const std::string& hub) {
    away[hub] |= now - away_since_.emplace(topic, now).first->second >= restart_time;
  });
  EntityStep step;
  for (const auto& [hub, is_dead] : away)
    if (is_dead && notes_.find(hub_key(reported_note, hub)).empty()) report(hub, false, exists, step);
  each_hub_note(notes_, reported_note, [&](const std::string& hub, const std::string&) {
    if (!away.contains(hub)) report(hub, true, exists, step);
  });
  return step;
}

void HubWatch::report(const std::string& hub, bool online, const Holds& exists, EntityStep& step) const {
  step.notes += InputNotes::entry(hub_key(reported_note, hub), online ? "" : "1");
  step.events.push_back({hub, "online", {}, json::Builder().boolean("online", online).boolean("hub", true).json()});
  const std::string value = json::Builder().boolean("online", online).text("via", hub).json();
  each_hub_note(notes_, detector_note, [&](const std::string& device, const std::string& its_hub) {
    if (its_hub != hub) return;
    if (!online && !exists(device))
      step.notes += InputNotes::entry(hub_key(detector_note, device), {});
    else if (notes_.find(hub_key(offline_note, device)).empty())
      step.events.push_back({device, "online", {}, value});
  });
}

std::optional<Instant> HubWatch::away_since() const {
  if (away_since_.empty()) return std::nullopt;
  return std::ranges::min_element(away_since_, {}, [](const auto& one) { return one.second; })->second;
}

}  // namespace edgelog::agent
