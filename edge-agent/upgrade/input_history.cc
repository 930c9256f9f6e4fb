#include "edge-agent/upgrade/input_history.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace edgelog::upgrade {
namespace {

constexpr Duration history_step = seconds(3600);
constexpr std::int64_t step_messages_min = 100, stray_refusals_max = 2;

std::int64_t messages_of(const InputFigures& input) { return input.mapped + input.refused; }

}  // namespace

void Rhythm::observe(Instant now, std::int64_t count) {
  if (std::exchange(count_, count) == count) return;
  const std::int64_t length = rose_at_ ? to_millis(now - *rose_at_) / 1000 : std::numeric_limits<std::int64_t>::max();
  pauses_.erase(pauses_.begin(), pauses_.upper_bound(length));
  pauses_[length] = *(rose_at_ = now);
}

// No pause of a quarter of the trial may have ended within twice its length.
bool Rhythm::is_steady(Instant now, Duration trial) const {
  const Duration pause = std::max(Duration{trial.value() / 4}, seconds(2));
  if (!rose_at_ || now - *rose_at_ >= pause) return false;
  return now - pauses_.lower_bound(to_millis(pause) / 1000)->second >= Duration{2 * trial.value()};
}

void InputHistory::observe(Instant now, const std::vector<InputFigures>& inputs) {
  std::erase_if(inputs_, [&](const auto& known) {
    const auto same = std::ranges::find(inputs, known.first, &InputFigures::name);
    return same == inputs.end() || messages_of(*same) < messages_of(known.second.present);
  });
  for (const InputFigures& figures : inputs) {
    Input& input = inputs_[figures.name];
    input.rhythm.observe(now, figures.mapped);
    input.present = figures;
    if (now - input.newer_at < history_step || messages_of(figures) - messages_of(input.newer) < step_messages_min)
      continue;
    input.older = std::exchange(input.newer, figures);
    input.newer_at = now;
  }
}

std::vector<InputFigures> InputHistory::lately(Instant now, Duration trial) const {
  std::vector<InputFigures> all;
  all.reserve(inputs_.size());
  for (const auto& [name, input] : inputs_)
    all.push_back({name, input.present.mapped - input.older.mapped, input.present.refused - input.older.refused,
                   input.rhythm.is_steady(now, trial)});
  return all;
}

bool refuses_more(const InputFigures& now, const InputFigures& before) {
  if (messages_of(before) <= 0) return now.mapped == 0 && now.refused > stray_refusals_max;
  if (before.refused == 0 && now.mapped == 0) return now.refused > 0;
  const std::int64_t expected = messages_of(now) * before.mapped / messages_of(before), lacking = expected - now.mapped;
  // Chance moves a count by about the root of the rarer kind's. Three times that, and a tenth of all, is no chance.
  const std::int64_t rarer = std::min(expected, messages_of(now) - expected);
  return lacking > stray_refusals_max && 10 * lacking > expected && lacking * lacking > 9 * rarer;
}

}  // namespace edgelog::upgrade
