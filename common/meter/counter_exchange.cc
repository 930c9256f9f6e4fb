// Where a recorded replacement counts (M3). People err in its time and in its readings, so the meter's own readings
// decide. docs/internals/decisions/energy.md has the reasons.
#include <cmath>
#include <utility>

#include "common/meter/running_counter.h"

namespace edgelog::meter {
namespace {

bool is_complete(const Replacement& one) { return one.old_last && one.new_first; }

bool has_same_readings(const Replacement& one, const Replacement& other) {
  return one.old_last == other.old_last && one.new_first == other.new_first;
}

}  // namespace

bool RunningCounter::take_replacement() {
  if (replacements_.empty()) return false;
  const auto after = [this](std::int64_t ms) {
    return std::ranges::upper_bound(replacements_, ms, {}, &Replacement::at_ms);
  };
  const std::span<const Replacement> due(after(previous_ms()), after(std::max(previous_ms(), now_.time_ms)));
  if (explains_step(due)) {
    change_meter(due, step_across(due));
    return true;
  }
  const std::span<const Replacement> near(after(previous_ms() - replacement_reach_ms),
                                          after(std::max(previous_ms(), now_.time_ms) + replacement_reach_ms));
  // A zero is often stray, and a daily counter falls every night. Both need the recorded time to vouch for them.
  const bool is_telling = now_.value > 0 && (!one_kwh_ || is_large(std::max(top(), now_.value), top()));
  for (const Replacement& one : is_telling ? near : due) {
    if (!explains_step({&one, 1})) continue;
    change_meter({&one, 1}, step_across({&one, 1}));
    return true;
  }
  if (!due.empty()) return take_due(due);
  return is_telling && std::ranges::any_of(near, [this](const Replacement& one) { return take_misdated(one); });
}

// They were recorded for this step, but lack a reading, or have one that does not fit.
bool RunningCounter::take_due(std::span<const Replacement> due) {
  const bool has_only_its_time = std::ranges::none_of(due, is_complete) && last_taken_ != &due.back();
  const bool stands_out = now_.value - top() > restart_factor * trail_.pace_until(now_.time_ms).largest;
  if (!is_jump() && !(has_only_its_time && stands_out)) return false;
  change_meter(due, step_across(due));
  return true;
}

// Nothing proves that this jump is the replacement's, so none of its readings count.
bool RunningCounter::take_misdated(const Replacement& one) {
  const std::int64_t distance_ms = std::max(previous_ms() - one.at_ms, one.at_ms - now_.time_ms);
  const bool is_taken = last_taken_ != nullptr && &one <= last_taken_;
  if (is_complete(one) || is_taken || distance_ms > vague_replacement_reach_ms || !is_jump()) return false;
  change_meter({&one, 1}, {0.0, Doubt::fall});
  return true;
}

// Whether the display went from the old meter's range into the new one's, and all readings fit.
bool RunningCounter::explains_step(std::span<const Replacement> some) const {
  if (some.empty() || !std::ranges::all_of(some, is_complete)) return false;
  const double old_last = some.front().old_last.value_or(0), new_first = some.back().new_first.value_or(0);
  const bool leaps = old_last < new_first && top() < new_first && now_.value > old_last;
  return (leaps || now_.value < top()) && !step_across(some).in_doubt();
}

// A last digit that flickers is none.
bool RunningCounter::is_jump() const {
  return top() - now_.value > std::abs(top()) / 1'000 || is_implausible(now_.value - top());
}

// The factor is that of a slipped decimal point. A meter that was idle may still use 100 kWh or m³ a day.
bool RunningCounter::is_implausible(double used) const {
  constexpr double factor = 10, day_ms = 86'400'000;
  const Pace pace = trail_.pace_until(now_.time_ms);
  if (pace.steps == 0) return is_huge(used, now_.time_ms);
  const double days = std::max(1.0, static_cast<double>(now_.time_ms - trail_[0].time_ms) / day_ms);
  return used > factor * pace.largest && is_large(used / days, top());
}

// Nothing if a reading is unknown or does not fit. People leave out the decimals of a display.
std::optional<double> RunningCounter::part_between(std::optional<double> from, std::optional<double> to) const {
  const double last_digit = large_.value_or(0) / 100;
  if (!from || !to || *to < *from - last_digit || is_implausible(*to - *from)) return std::nullopt;
  return std::max(0.0, *to - *from);
}

// The rest of the old meter and the beginning of the new one. A part that is not known is left out, in doubt.
Step RunningCounter::step_across(std::span<const Replacement> some) const {
  double used = 0;
  Doubt doubt = Doubt::none;
  const auto add_part = [&](std::optional<double> from, std::optional<double> to) {
    const std::optional<double> part = part_between(from, to);
    used += part.value_or(0);
    if (!part) doubt = Doubt::fall;
  };
  std::optional<double> level = top();
  for (std::size_t i = 0; i < some.size(); ++i)
    if (i == 0 || !has_same_readings(some[i - 1], some[i]))
      add_part(std::exchange(level, some[i].new_first), some[i].old_last);
  add_part(level, now_.value);
  return {used, doubt};
}

void RunningCounter::change_meter(std::span<const Replacement> some, Step step) {
  const std::optional<double> old_last = some.front().old_last, new_first = some.back().new_first;
  exchanges_.push_back(
      {now_.index, !old_last || part_between(top(), old_last), !new_first || part_between(new_first, now_.value)});
  last_taken_ = &some.back();
  for (std::size_t age = trail_.size(); age-- > 0;)
    if (trail_[age].is_pending()) count(trail_[age]);  // No later reading can take it back.
  pending_ = 0;
  if (trail_.pace_until(now_.time_ms).steps > 0 && is_huge(step.used.value_or(0), now_.time_ms))
    step.doubt = Doubt::huge_rise;
  start_at(now_, step);
}

}  // namespace edgelog::meter
