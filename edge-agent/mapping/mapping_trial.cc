#include "edge-agent/mapping/mapping_trial.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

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

std::span<Translated> MappingTrial::translate(std::string_view topic, std::span<const Payload> payloads, bool retained,
                                              WallMillis now) {
  const auto run = [&] { return translator_.translate(topic, payloads, retained, now); };
  const std::span<Translated> first = run();
  const Yield tried = yield_of(first, topic);
  const bool left_out = on_trial_ && tried.used > 0 && !is_subscribed(topic);
  const std::string_view unfit = on_trial_ && objection_ ? objection_(first) : "";
  const bool in_doubt =
      on_trial_ ? tried.refused > 0 || left_out || !unfit.empty() : first.front().reason == reason_no_rule;
  if (!in_doubt) {
    result_.mapped += on_trial_ && tried.used > 0 ? 1 : 0;
    return first;
  }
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
