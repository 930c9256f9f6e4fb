#include "edge-agent/upgrade/delivery.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace edgelog::upgrade {
namespace {

constexpr Duration stall_min = seconds(10);

// A thin link, a full disk and an old certificate are no faults of a version.
bool is_of_program(const std::string& subject) {
  return subject.starts_with("input ") || subject.starts_with("mapping ") || subject.starts_with("stream ") ||
         subject == "order" || subject == "commands";
}

}  // namespace

bool Delivery::is_new(const std::string& subject) const {
  return trial_ && std::ranges::find(trial_->problems, subject) == trial_->problems.end();
}

// Outside a trial events may linger for minutes, so only those count that were sent.
bool Delivery::is_due(const Stream& stream) const {
  return trial_ ? stream.has_backlog && is_new("stream " + stream.topic) : stream.awaits_answer;
}

void Delivery::note_events(Instant now) {
  const std::int64_t length = taken_at_ ? to_millis(now - *taken_at_) / 1000 : std::numeric_limits<std::int64_t>::max();
  pauses_.erase(pauses_.begin(), pauses_.upper_bound(length));
  pauses_[length] = *(taken_at_ = now);
}

// No pause of a quarter of the trial may have ended within twice its length.
bool Delivery::is_steady(Instant now, Duration trial) const {
  const Duration pause = std::max(linger_max(trial), seconds(2));
  if (!taken_at_ || now - *taken_at_ >= pause) return false;
  return now - pauses_.lower_bound(to_millis(pause) / 1000)->second >= Duration{2 * trial.value()};
}

std::string Delivery::trouble(Instant now, const Seen& seen) {
  if (std::exchange(taken_, seen.taken) != seen.taken) note_events(now);
  const auto due = std::ranges::find_if(seen.streams, [this](const Stream& stream) { return is_due(stream); });
  if (std::exchange(acknowledged_, seen.acknowledged) != seen.acknowledged || due == seen.streams.end())
    progressed_at_ = now;
  for (const auto& [subject, text] : seen.problems)
    if (subject == "uplink" || (is_of_program(subject) && is_new(subject))) return subject + ": " + text;
  if (!seen.answered) return "no gateway has answered";
  if (expects_events_ && seen.taken == 0) return "its inputs have taken no event, although they did so steadily before";
  const Duration stall = std::max(stall_min, Duration{trial_ ? trial_->trial.value() / 2 : 0});
  if (due != seen.streams.end() && (seen.acknowledged == 0 || now - progressed_at_ >= stall))
    return "stream " + due->topic + ": its events are not acknowledged";
  return {};
}

}  // namespace edgelog::upgrade
