#include "edge-agent/mapping/hubs/hub_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/json/builder.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/retained_states.h"

namespace edgelog::agent {
namespace {

constexpr char away_note = 'H', reported_note = 'R', detector_note = 'D', offline_note = 'O';
constexpr char spoken_note = 'K', removed_note = 'G', undelivered_note = 'U';
constexpr std::string_view hub_is_dead = "1", hub_is_removed = "removed", report_is_evicted = "evicted";
constexpr Duration evicted_report_pause = seconds(60);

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
  if (status.online == false)
    away_since_.emplace(topic, now);
  else
    away_since_.erase(std::string(topic));
  if (!status.online) return cleared(topic);
  last_heard_ = status.hub;
  return hub_entry(notes_, hub_key(away_note, topic), *status.online ? "" : status.hub) +
         hub_entry(notes_, hub_key(spoken_note, topic), "1") +
         (notes_.find(hub_key(removed_note, status.hub)) == topic ? relayed(status.hub) : "");
}

// People also clear the retained messages of a hub that runs.
std::string HubWatch::cleared(std::string_view topic) const {
  const std::string_view hub = notes_.find(hub_key(away_note, topic));
  if (hub.empty()) return {};
  return InputNotes::entry(hub_key(away_note, topic), {}) + InputNotes::entry(hub_key(spoken_note, topic), {}) +
         InputNotes::entry(hub_key(removed_note, hub), topic);
}

std::string HubWatch::relayed(std::string_view hub) const { return hub_entry(notes_, hub_key(removed_note, hub), {}); }

bool HubWatch::has_spoken(std::string_view topic) const { return !notes_.find(hub_key(spoken_note, topic)).empty(); }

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
  for (const char kind : {away_note, spoken_note})
    each_hub_note(notes_, kind, [&](const std::string& topic, const std::string&) {
      if (!is_read(topic)) entries += kind == away_note ? cleared(topic) : InputNotes::entry(hub_key(kind, topic), {});
    });
  return entries;
}

std::string HubWatch::review(Instant now, const Backlog& backlog) {
  std::erase_if(away_since_, [&](const auto& one) { return notes_.find(hub_key(away_note, one.first)).empty(); });
  each_hub_note(notes_, away_note,
                [&](const std::string& topic, const std::string&) { away_since_.emplace(topic, now); });
  std::erase_if(repeat_at_, [&](const auto& one) { return one.second <= now; });
  std::string entries;
  each_hub_note(notes_, undelivered_note, [&](const std::string& hub, std::string_view range) {
    const auto first = text::to_number<std::int64_t>(text::take_until(range, ' '));
    const auto end = text::to_number<std::int64_t>(range);
    if (!first || !end) return;
    if (backlog.evicted_before > *first) {
      entries += InputNotes::entry(hub_key(undelivered_note, hub), report_is_evicted);
      repeat_at_[hub] = now + evicted_report_pause;
    } else if (backlog.oldest >= *end) {
      entries += InputNotes::entry(hub_key(undelivered_note, hub), {});
    }
  });
  return entries;
}

EntityStep HubWatch::due(Instant now, const Holds& exists, std::int64_t next_index) const {
  std::map<std::string, std::string_view> states;  // by hub; empty: online
  for (const char kind : {reported_note, undelivered_note, removed_note})
    each_hub_note(notes_, kind, [&](const std::string& hub, const std::string&) {
      states[hub] = kind == removed_note ? hub_is_removed : "";
    });
  each_hub_note(notes_, away_note, [&](const std::string& topic, const std::string& hub) {
    if (now - away_since_.at(topic) >= restart_time) states[hub] = hub_is_dead;
    if (states[hub] != hub_is_dead) states[hub] = notes_.find(hub_key(reported_note, hub));
  });
  EntityStep step;
  for (const auto& [hub, state] : states) {
    const bool repeats = notes_.find(hub_key(undelivered_note, hub)) == report_is_evicted && !repeat_at_.contains(hub);
    if (state == notes_.find(hub_key(reported_note, hub)) && !repeats) continue;
    const std::int64_t first = next_index + std::ssize(step.events);
    report(hub, state, exists, step);
    step.notes += InputNotes::entry(hub_key(undelivered_note, hub),
                                    fmt::format("{} {}", first, next_index + std::ssize(step.events)));
  }
  return step;
}

void HubWatch::report(const std::string& hub, std::string_view state, const Holds& exists, EntityStep& step) const {
  const bool online = state.empty();
  step.notes += InputNotes::entry(hub_key(reported_note, hub), state);
  step.events.push_back(
      {hub, "online", {}, json::Builder().boolean("online", online).boolean("hub", state != hub_is_removed).json()});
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
