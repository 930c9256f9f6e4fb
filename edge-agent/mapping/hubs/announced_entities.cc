#include "edge-agent/mapping/hubs/announced_entities.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/hash.h"
#include "common/json/object.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/hubs/announcement.h"
#include "edge-agent/mapping/hubs/entity_privacy.h"
#include "edge-agent/mapping/mapping.h"

namespace edgelog::agent {
namespace {

constexpr char announcement_note = 'A', heard_note = 'T', expired_note = 'E', fit_note = 'M';
constexpr std::string_view never_fitted = "never", sometimes_fits = "sometimes";
constexpr std::size_t expired_at_once_max = 2'000;
constexpr double expire_after_s_max = 1e9;
constexpr std::string_view private_entity = "it may be a secret, a picture or a position";

std::optional<bool> on_or_off(const Attributes& words, std::string_view said) {
  const std::string word = text::lower_case(said);
  if (word == text::lower_case(words.get("on"))) return true;
  return word == text::lower_case(words.get("off")) ? std::optional(false) : std::nullopt;
}

std::optional<bool> says_available(std::string_view encoded_words, std::string_view payload) {
  const Attributes words = Attributes::decode(encoded_words);
  const auto form = ValueTemplate::parse(words.get("template"));
  const auto said = form ? form->read(payload) : std::nullopt;
  return said ? on_or_off(words, *said) : std::nullopt;
}

std::string heard_entry(std::string_view topic, std::string_view word) {
  return InputNotes::entry(fmt::format("{}{}", heard_note, topic), word);
}

void set_or_erase(InputNotes::Values& values, std::string_view key, std::string_view value) {
  values.erase(std::string(key));
  if (!value.empty()) values.emplace(key, value);
}

}  // namespace

void AnnouncedEntities::use(const Mapping& mapping) {
  rule_ = mapping.entities;
  if (mapping.secrets == secrets_) return;
  secrets_ = mapping.secrets;
  for (auto& [path, source] : sources_)
    for (Known& entity : source.entities) check(entity);
  ++version_;
}

void AnnouncedEntities::leave_to_others(IsTaken is_taken) {
  is_taken_ = std::move(is_taken);
  ++version_;
}

// A binary sensor gives only on or off away, and the name of a measurement often is that of its place.
void AnnouncedEntities::check(Known& entity) const {
  const Attributes& all = entity.attributes;
  const auto form = ValueTemplate::parse(all.get("template"));
  entity.form = form.value_or(ValueTemplate{});
  std::vector<std::string_view> telling(entity.form.path.begin(), entity.form.path.end());
  if (!is_measured_class(all.get("device_class")))
    telling.insert(telling.end(), {all.get("name"), all.get("device"), all.get("sensor"), entity.topic()});
  else if (telling.empty())
    telling.push_back(entity.topic().substr(entity.topic().rfind('/') + 1));
  const auto is_private = [&](std::string_view name) { return is_private_name(secrets_, name); };
  if (is_private_domain(all.get("domain")) ||
      (all.get("domain") != "binary_sensor" && std::ranges::any_of(telling, is_private)))
    entity.fault = private_entity;
  else if (!form)
    entity.fault = "its value_template has none of the usual forms";
  else if (!is_followable(entity.topic()) && !is_followable_filter(entity.topic()))
    entity.fault = "its state topic has a wildcard at its end, is one for commands, or is not valid";
  else
    entity.fault = all.get("device").size() + all.get("sensor").size() > device_name_max ? "its name is too long" : "";
}

std::string_view AnnouncedEntities::announce(std::string_view path, std::string_view payload, EntityStep& step) const {
  const auto entities = payload.empty() ? std::vector<Attributes>() : read_announcement(path, payload);
  if (!entities) return "it is no JSON object, or is too large";
  std::string encoded;
  for (const Attributes& entity : *entities) encoded += InputNotes::entry({}, entity.encode());
  const auto known = sources_.find(path);
  const Source none{fnv1a(std::string_view())};
  const Source& before = known == sources_.end() ? none : known->second;
  if (count_ - before.entities.size() + entities->size() > entities_max ||
      bytes_ - before.bytes + encoded.size() > bytes_max)
    return "the input has reached its limit of announcements";
  const bool is_news = before.digest != fnv1a(encoded);
  AnnouncedDevices::Announced device{{}, announced_device_name(payload), std::string(node_in(path)), is_news};
  if (!entities->empty()) device.identifiers = identify(entities->front(), device.node);
  note_device(before, std::move(device), step);
  if (!is_news) return {};
  step.notes += InputNotes::entry(fmt::format("{}{}", announcement_note, path), encoded);
  for (const Known& entity : before.entities) {
    note_former_key(entity, step);
    step.notes += heard_entry(entity.topic(), {});
    if (fits_.contains(entity.full_key())) step.notes += InputNotes::entry(fit_note + entity.full_key(), {});
    if (expired_.contains(entity.key())) step.notes += InputNotes::entry(expired_note + entity.key(), {});
    for (const auto& one : entity.availability.values) step.notes += heard_entry(one.first, {});
  }
  return {};
}

void AnnouncedEntities::index(const Known& entity, bool add) {
  const auto change = [&](Index& all, std::string_view name) {
    const auto place = all.try_emplace(std::string(name)).first;
    if (!add) std::erase(place->second, &entity);
    if (add && (place->second.empty() || place->second.back() != &entity)) place->second.push_back(&entity);
    if (place->second.empty()) all.erase(place);
  };
  change(by_topic_, entity.topic());
  if (add && is_followable_filter(entity.topic())) filters_.emplace(entity.topic());
  if (!by_topic_.contains(entity.topic())) filters_.erase(std::string(entity.topic()));
  for (const std::string& identifier : entity.identifiers) change(by_identifier_, identifier);
  for (const auto& one : entity.availability.values) change(by_topic_, one.first);
  change(by_name_, entity.attributes.get("id"));
  change(by_name_, entity.attributes.get("name"));
  change(by_name_, fmt::format("/{}", entity.attributes.get("device")));
  quiet_since_.erase(&entity);
  count_ = add ? count_ + 1 : count_ - 1;
}

void AnnouncedEntities::apply(std::string_view key, std::string_view value) {
  devices_.apply(key, value);
  if (text::skip(key, heard_note)) return set_or_erase(heard_, key, value);
  if (text::skip(key, fit_note)) return set_or_erase(fits_, key, value);
  if (text::skip(key, former_key_note)) return set_or_erase(former_keys_, key, value);
  if (text::skip(key, expired_note)) {
    expired_.erase(std::string(key));
    if (!value.empty()) expired_.emplace(key);
    return;
  }
  if (!text::skip(key, announcement_note)) return;
  ++version_;
  if (const auto before = sources_.extract(std::string(key))) {
    for (const Known& entity : before.mapped().entities) index(entity, false);
    bytes_ -= before.mapped().bytes;
  }
  if (value.empty()) return;
  Source& source = sources_.emplace(key, Source{fnv1a(value), value.size()}).first->second;
  bytes_ += value.size();
  for (std::string_view unnamed, encoded; InputNotes::next_entry(value, unnamed, encoded);) {
    Known& entity = source.entities.emplace_back(Known{Attributes::decode(encoded), {}});
    entity.availability = Attributes::decode(entity.attributes.get("availability"));
    entity.attributes.values.erase("availability");
    if (const double time_s = text::to_number<double>(entity.attributes.get("expire_after")).value_or(0);
        time_s >= 1 && entity.attributes.get("domain").ends_with("sensor") && !entity.attributes.has("part"))
      entity.expire_after = seconds(static_cast<std::int64_t>(std::min(time_s, expire_after_s_max)));
    entity.node = node_in(key);
    entity.identifiers = identify(entity.attributes, entity.node);
    check(entity);
    index(entity, true);
  }
}

bool AnnouncedEntities::follows(std::string_view topic) const {
  const auto has_ours = [&](std::string_view name) {
    const auto found = by_topic_.find(name);
    return found != by_topic_.end() &&
           std::ranges::any_of(found->second, [&](const Known* one) { return is_ours(*one); });
  };
  return has_ours(topic) || (std::ranges::any_of(filters_for(topic), has_ours) && !is_taken_(topic));
}

AnnouncedEntities::Topics AnnouncedEntities::topics() const {
  Topics all = filters_;
  for (const auto& one : by_topic_)
    if (is_followable(one.first)) all.insert(all.end(), one.first);
  return all;
}

bool AnnouncedEntities::covers(std::string_view id_or_name, bool heard) const {
  const auto found = by_name_.find(id_or_name);
  return found != by_name_.end() && std::ranges::any_of(found->second, [&](const Known* one) {
           return one->fault == private_entity || is_taken_(one->topic()) ||
                  (one->fault.empty() && (!heard || heard_.contains(one->topic())));
         });
}

std::string AnnouncedEntities::why_unread(const Known& entity) const {
  const auto fit = fits_.empty() ? fits_.end() : fits_.find(entity.full_key());
  if (entity.fault.empty() && (fit == fits_.end() || fit->second != never_fitted)) return {};
  if (is_private_domain(entity.attributes.get("domain")) || is_taken_(entity.topic())) return {};
  if (!entity.fault.empty()) return std::string(entity.fault);
  const bool is_binary = entity.attributes.get("domain") == "binary_sensor";
  return fmt::format("no message has had a state of {} yet; check its value_template{}", named(entity).key(),
                     is_binary ? ", payload_on and payload_off" : "");
}

std::vector<std::string> AnnouncedEntities::unread() const {
  std::vector<std::string> all;
  for (const auto& [path, source] : sources_)
    for (const Known& entity : source.entities)
      if (const std::string why = why_unread(entity); !why.empty()) all.push_back(fmt::format("{} ({})", path, why));
  return all;
}

// A topic is a hub's if it has a name that we know, or if it speaks for several devices.
std::string AnnouncedEntities::hub_at(std::string_view availability_topic) const {
  for (const std::string_view mark : {"/_CLIENTS/", "/driver/status", "/bridge/state"})
    if (const std::size_t at = availability_topic.find(mark); at != std::string_view::npos)
      return std::string(availability_topic.substr(0, at));
  const std::vector<const Known*>& users = by_topic_.find(availability_topic)->second;
  const auto is_other = [&](const Known* one) {
    return one->attributes.get("maker_id") != users.front()->attributes.get("maker_id");
  };
  return std::ranges::any_of(users, is_other) ? std::string(availability_topic.substr(0, availability_topic.rfind('/')))
                                              : "";
}

void AnnouncedEntities::read(std::string_view topic, std::string_view payload, bool old, EntityStep& step) {
  read_at(topic, payload, old, step);
  for (const std::string_view filter : filters_for(topic))
    if (!is_taken_(topic)) read_at(filter, payload, old, step);
}

void AnnouncedEntities::read_at(std::string_view topic, std::string_view payload, bool old, EntityStep& step) {
  const auto found = by_topic_.find(topic);
  if (found == by_topic_.end()) return;
  for (const Known* entity : found->second) {
    if (entity->topic() != topic || payload.empty() || !is_ours(*entity)) continue;
    // Hubs announce a thermostat's temperature as a sensor too.
    const auto reads_the_same = [&](const Known* other) {
      return !other->attributes.has("part") && other->fault.empty() && other->topic() == topic &&
             other->attributes.get("device_class") == entity->attributes.get("part") &&
             other->form.path == entity->form.path;
    };
    const bool is_double = entity->attributes.has("part") && std::ranges::any_of(found->second, reads_the_same);
    if (is_double) continue;
    const Said said = read_state(*entity, payload, step);
    note_fit(*entity, said, step);
    if (said == Said::nothing || old || entity->expire_after == Duration{0}) continue;
    quiet_since_.erase(entity);
    if (expired_.contains(entity->key())) step.notes += InputNotes::entry(expired_note + entity->key(), {});
  }
  if (!step.events.empty() && !heard_.contains(topic)) step.notes += heard_entry(topic, "1");
  read_availability(topic, payload, step);
  if (step.events.empty()) return;
  if (const auto object = payload.starts_with('{') ? json::Object::parse(payload) : std::nullopt)
    for (EntityEvent& event : step.events)
      event.time = object->value(object->has("last_seen") ? "last_seen" : "time").text;
}

// Entities often share a topic, so one payload that fits clears an entity for good.
void AnnouncedEntities::note_fit(const Known& entity, Said said, EntityStep& step) const {
  if (said == Said::state) entity.has_had_state = true;
  const std::string_view verdict = entity.has_had_state ? sometimes_fits : never_fitted;
  const auto noted = fits_.find(entity.full_key());
  const bool is_news =
      noted == fits_.end() ? said != Said::state : noted->second == never_fitted && entity.has_had_state;
  if (is_news) step.notes += InputNotes::entry(fit_note + entity.full_key(), verdict);
}

AnnouncedEntities::Said AnnouncedEntities::read_state(const Known& entity, std::string_view payload,
                                                      EntityStep& step) const {
  auto state = entity.form.read(payload);
  if (!state) return Said::nothing;
  const Attributes& all = entity.attributes;
  const std::string_view domain = entity.attributes.get("domain");
  if (domain == "binary_sensor") {
    const auto on = on_or_off(all, *state);
    if (!on && *state != "unavailable") return Said::nothing;  // Several sensors of a radio bridge share one topic.
    if (on) state = *on ? "on" : "off";
  } else if (domain == "sensor" && is_measured_class(all.get("device_class")) && !is_json_number(*state) &&
             !state_as_number(*state) && *state != "unavailable") {
    state = "unknown";
  } else if (const std::string_view meant = all.get(fmt::format("={}", text::lower_case(*state))); !meant.empty()) {
    state = std::string(meant);  // It is a cover's or a lock's own word.
  }
  if (!is_plain_state(*state)) return Said::nothing;
  add_state(entity, *state, step);
  return *state == "unknown" || *state == "unavailable" ? Said::unknown : Said::state;
}

void AnnouncedEntities::add_state(const Known& entity, std::string_view state, EntityStep& step) const {
  Attributes all = entity.attributes;
  all.set("state", state);
  if (all.get("domain") == "event") all.set("event_type", state);
  EntityEvent event = named(entity);
  describe_entity(rule_, all.get("domain"), all, event);
  for (const auto& one : entity.availability.values)
    if (event.hub.empty() && !entity.needs_any()) event.hub = hub_at(one.first);
  step.events.push_back(std::move(event));
}

void AnnouncedEntities::expire(Instant now, EntityStep& step) {
  for (const auto& [path, source] : sources_)
    for (const Known& entity : source.entities) {
      if (entity.expire_after == Duration{0}) continue;
      if (now - quiet_since_.try_emplace(&entity, now).first->second <= entity.expire_after) continue;
      if (expired_.contains(entity.key()) || !is_ours(entity) || step.events.size() >= expired_at_once_max) continue;
      add_state(entity, "unavailable", step);
      step.notes += InputNotes::entry(expired_note + entity.key(), "1");
    }
}

// Home Assistant's `availability_mode`. A topic that has said nothing proves no absence, since snapshots come in any
// order.
bool AnnouncedEntities::changes_availability(const Known& entity, std::string_view topic, bool online) const {
  const auto has_said = [&](std::string_view name, bool word) {
    const auto found = heard_.find(name);
    return found != heard_.end() && found->second == (word ? "true" : "false");
  };
  const auto others_saying = [&](bool word) {
    return std::ranges::count_if(entity.availability.values, [&](const auto& one) {
      return one.first != topic && has_said(one.first, word) && (entity.needs_any() || hub_at(one.first).empty());
    });
  };
  const bool is_new = !has_said(topic, online);
  if (entity.needs_any()) return is_new && others_saying(false) + 1 == std::ssize(entity.availability.values);
  if (entity.attributes.get("availability_mode") == "all") return is_new && others_saying(false) == 0;
  return is_new || others_saying(!online) > 0;
}

void AnnouncedEntities::read_availability(std::string_view topic, std::string_view payload, EntityStep& step) const {
  Topics devices;
  std::optional<std::string> hub;
  std::string_view word;
  for (const Known* entity : by_topic_.find(topic)->second) {
    if (!entity->availability.has(topic) || !is_ours(*entity)) continue;
    const std::string device = named(*entity).device;
    if (!devices.insert(device).second) continue;
    if (!hub) hub = hub_at(topic);
    const auto online = says_available(entity->availability.get(topic), payload);
    if (!hub->empty() && !step.status && (online || payload.empty())) step.status = EntityStep::HubStatus{*hub, online};
    if (!online || (!hub->empty() && !entity->needs_any())) continue;
    word = *online ? "true" : "false";
    if (changes_availability(*entity, topic, *online))
      step.events.push_back({device, "online", std::string(entities_stream), fmt::format(R"({{"online":{}}})", word)});
  }
  const auto before = heard_.find(topic);
  if (!word.empty() && (before == heard_.end() || before->second != word)) step.notes += heard_entry(topic, word);
}

}  // namespace edgelog::agent
