#include "edge-agent/mapping/mapping_trial.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/json/object.h"

namespace edgelog::agent {
namespace {

struct Yield {
  std::size_t used = 0, refused = 0;
  std::string refusal;  // the first
};

Yield yield_of(std::span<const Translated> messages, std::string_view topic) {
  Yield yield;
  for (const Translated& message : messages) {
    if (message.count > 0 || message.verdict == Mapped::Verdict::notice) ++yield.used;
    if (message.verdict != Mapped::Verdict::refused || ++yield.refused > 1) continue;
    const bool detailed = !message.detail.empty() && message.detail != topic;
    yield.refusal = fmt::format("mapping refuses {}: {}{}{}", topic, message.reason, detailed ? " " : "",
                                detailed ? message.detail : "");
  }
  return yield;
}

std::vector<std::string> streams_made_by(std::span<const Translated> messages) {
  std::vector<std::string> streams;
  for (const Translated& message : messages)
    for (const MappedEvent& event : std::span(message.events).first(message.count)) streams.push_back(event.stream);
  return streams;
}

// `path` may lead into objects. Any path into a list counts.
bool has_value_at(const json::Object& object, std::string_view path) {
  return std::ranges::any_of(object, [&](const json::Field& field) {
    if (field.value.kind == json::Kind::null || !path.starts_with(field.name)) return false;
    const std::string_view rest = path.substr(field.name.size());
    if (!rest.starts_with('.')) return rest.empty();
    return field.value.raw.starts_with('[') || has_value_at(object.object(field.name), rest.substr(1));
  });
}

// For each needed field, whether one of the events has it.
std::vector<bool> needed_fields_in(std::span<const Translated> messages, const Mapping& tried) {
  std::vector<bool> found(tried.needed_fields.size());
  const auto note = [&](const MappedEvent& event) {
    const json::Object value = json::Object::parse(event.value).value_or(json::Object());
    for (std::size_t i = 0; i < found.size(); ++i)
      if (const auto& [topic, field] = tried.needed_fields[i]; topic == "*" || topic == event.stream)
        found[i] = found[i] || has_value_at(value, field);
  };
  for (const Translated& message : messages)
    std::ranges::for_each(std::span(message.events).first(message.count), note);
  return found;
}

std::string lost_field_text(const Mapping& tried, const std::vector<bool>& before, const std::vector<bool>& after,
                            std::string_view mqtt_topic) {
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (!before[i] || after[i]) continue;
    const auto& [topic, field] = tried.needed_fields[i];
    return fmt::format("the events of {} lose the field {}, which {} uses", mqtt_topic, field,
                       topic == "*" ? "a rule" : "a query of " + topic);
  }
  return {};
}

}  // namespace

MappingTrial::MappingTrial(Translator& translator, std::shared_ptr<const Mapping> tried,
                           std::vector<std::string> filters, Objection objection)
    : translator_(translator),
      other_(std::move(tried)),
      filters_(std::move(filters)),
      objection_(std::move(objection)) {
  swap();
}

void MappingTrial::swap() { other_ = translator_.exchange(std::move(other_)); }

bool MappingTrial::is_subscribed(std::string_view topic) const {
  return filters_.empty() ||
         std::ranges::any_of(filters_, [&](const std::string& filter) { return filters_meet(filter, topic); });
}

// The translator has the former mapping, and keeps it if the trial ends.
void MappingTrial::fail(std::string why) {
  if (allows_loss_) return swap();
  on_trial_ = false;
  result_.failure = std::move(why);
}

// Each comparison translates a message twice more. Entities make their events of several messages.
bool MappingTrial::compares_fields() {
  constexpr std::size_t comparisons_max = 10'000;
  const Mapping& tried = translator_.mapping();
  if (!on_trial_ || allows_loss_ || tried.needed_fields.empty() || tried.entities.used() || other_->entities.used())
    return false;
  return ++comparisons_ <= comparisons_max;
}

// The new mapping has made events of a delivery. They count unless they lack a needed field that the former one makes.
std::span<Translated> MappingTrial::accept(std::span<Translated> tried, std::string_view topic, const Run& run) {
  if (on_trial_) ++result_.mapped;
  if (!compares_fields()) return tried;
  const std::vector<bool> after = needed_fields_in(tried, translator_.mapping());
  if (std::ranges::count(after, false) == 0) return tried;
  swap();
  const std::span<Translated> former = run();
  if (std::string loss = lost_field_text(*other_, needed_fields_in(former, *other_), after, topic); !loss.empty()) {
    fail(std::move(loss));
    return former;
  }
  swap();
  return run();
}

std::span<Translated> MappingTrial::translate(std::string_view topic, std::span<const Payload> payloads, bool retained,
                                              WallMillis now) {
  const auto run = [&] { return translator_.translate(topic, payloads, retained, now); };
  const std::span<Translated> first = run();
  const Yield tried = yield_of(first, topic);
  const bool left_out = on_trial_ && tried.used > 0 && !is_subscribed(topic);
  const std::string_view unfit = on_trial_ && objection_ ? objection_(first) : "";
  const bool in_doubt =
      on_trial_ ? tried.refused > 0 || left_out || !unfit.empty() : first.front().reason == reason_no_rule;
  if (!in_doubt) return tried.used > 0 ? accept(first, topic, std::cref(run)) : first;
  const std::vector<std::string> streams = streams_made_by(first);
  swap();
  const std::span<Translated> second = run();
  const Yield other = yield_of(second, topic);
  if (!unfit.empty() && (objection_(second).empty() || streams != streams_made_by(second))) {
    fail(fmt::format("the events of {} cannot be stored: {}", topic, unfit));
    return second;
  }
  if (on_trial_ && other.used > 0 && (left_out || other.refused < tried.refused)) {
    fail(left_out ? fmt::format("filters leave out {}; only an `ignore` in the mapping may drop a topic", topic)
                  : tried.refusal);
    return second;
  }
  swap();
  if (other.refused < tried.refused) return second;
  if (on_trial_ && tried.used > 0) ++result_.mapped;
  if (on_trial_ && result_.refusal.empty()) result_.refusal = tried.refusal;
  return run();
}

bool MappingTrial::other_wants(std::string_view topic) const {
  Captures captures;
  const TopicRule* const rule = on_trial_ ? other_->match(topic, captures, true) : nullptr;
  return rule != nullptr && !rule->ignore;
}

void MappingTrial::end(bool keep) {
  if (std::exchange(on_trial_, false) && !keep) swap();
}

}  // namespace edgelog::agent
