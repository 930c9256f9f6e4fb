#include "edge-agent/mapping/hubs/entities.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/hash.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/hubs/hub_status.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t unread_entities_max = 1000, counted_faults_max = 20'000;

// Empty if the topic lies elsewhere.
std::string_view levels_below(std::string_view base, std::string_view topic) {
  if (base.empty() || !topic.starts_with(base)) return {};
  topic.remove_prefix(base.size());
  return text::skip(topic, '/') ? topic : std::string_view();
}

// Its attribute is empty unless the topic is DOMAIN/[NODE/]ENTITY/ATTRIBUTE.
Statestream::Message streamed_at(const Mapping& mapping, std::string_view topic) {
  std::string_view rest = levels_below(mapping.entities.statestream, topic);
  const std::string_view domain = text::take_until(rest, '/');
  const std::size_t slash = rest.rfind('/');
  const bool is_command = rest.ends_with("/set") || rest.ends_with("/command") || rest.ends_with("/cmd") ||
                          rest.find("/set/") != std::string_view::npos;
  if (slash == std::string_view::npos || is_command) return {};
  return {domain, rest.substr(0, slash), rest.substr(slash + 1), {}};
}

}  // namespace

bool Entities::concerns(const Mapping& mapping, std::string_view topic) const {
  return mapping.entities.used() &&
         (announced_.names(topic) || !levels_below(mapping.entities.discovery, topic).empty() ||
          !levels_below(mapping.entities.statestream, topic).empty());
}

bool Entities::is_state(const Mapping& mapping, std::string_view topic) const {
  if (!mapping.entities.used()) return false;
  if (announced_.names(topic)) return announced_.follows(topic);
  const Statestream::Message message = streamed_at(mapping, topic);
  return message.attribute == "state" && stream_.takes(message, mapping.secrets);
}

void Entities::read(const Mapping& mapping, std::string_view topic, std::string_view payload, bool old) {
  constexpr std::string_view config = "/config";
  discard();
  if (std::string_view path = levels_below(mapping.entities.discovery, topic); path.ends_with(config)) {
    path.remove_suffix(config.size());
    note_fault(std::string(path), announced_.announce(path, payload, step_));
  } else if (topic == mapping.hub.topic) {
    // What it publishes after its return belongs to none of the changes that its end has cut off.
    if (!old && says_online(payload) == false) complete(mapping, never);
  } else if (announced_.names(topic)) {
    announced_.read(topic, payload, old, step_);
    for (EntityEvent& event : step_.events) event.old = old;
  } else if (Statestream::Message message = streamed_at(mapping, topic); !message.attribute.empty()) {
    message.payload = payload;
    message.old = old;
    const std::string_view fault = stream_.read(message, mapping.secrets, step_);
    if (message.attribute == "state") note_fault(fmt::format("{}.{}", message.domain, message.entity), fault);
    for (EntityEvent& event : step_.events) event.hub = mapping.hub.name;
  }
}

void Entities::complete(const Mapping& mapping, Instant now) {
  discard();
  stream_.complete(now, step_);
  for (EntityEvent& event : step_.events) event.hub = mapping.hub.name;
}

void Entities::expire(const Mapping& mapping, Instant now) {
  discard();
  if (mapping.entities.used()) announced_.expire(now, step_);
}

std::string Entities::commit() {
  std::string notes = std::exchange(step_, {}).notes;
  for (std::string_view rest = notes, key, value; InputNotes::next_entry(rest, key, value);) apply(key, value);
  return notes;
}

void Entities::restore(const InputNotes& notes) {
  for (const auto& [key, value] : notes.values()) apply(key, value);
}

void Entities::apply(std::string_view key, std::string_view value) {
  announced_.apply(key, value);
  stream_.apply(key, value);
}

void Entities::note_fault(std::string name, std::string_view fault) {
  faults_.erase(name);
  further_faults_.erase(fnv1a(name));
  if (fault.empty()) return;
  if (faults_.size() < unread_entities_max)
    faults_.emplace(std::move(name), fault);
  else if (further_faults_.size() < counted_faults_max)
    further_faults_.insert(fnv1a(name));
}

std::size_t Entities::unread_count() const {
  return announced_.unread().size() + faults_.size() + further_faults_.size();
}

std::vector<std::string> Entities::unread() const {
  std::vector<std::string> all = announced_.unread();
  for (const auto& [name, fault] : faults_) all.push_back(fmt::format("{} ({})", name, fault));
  const std::size_t count = all.size() + further_faults_.size();
  all.resize(std::min(all.size(), unread_entities_max));
  if (count > all.size())
    all.push_back(fmt::format("{}{} more entities", further_faults_.size() < counted_faults_max ? "" : "at least ",
                              count - all.size()));
  return all;
}

void Entities::visit(const EntityVisitor& visitor) const {
  announced_.visit(visitor);
  stream_.visit(visitor);
}

}  // namespace edgelog::agent
