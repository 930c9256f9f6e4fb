#include "streams/query/counter.h"

#include <algorithm>
#include <cmath>

namespace edgelog::streams {
namespace {

constexpr std::size_t recent_steps = 4;
// Multiples of the usual step: beyond the first a step needs confirmation, and within the second a meter that has
// started again can have counted it.
constexpr double leap_factor = 50, restart_factor = 4;
constexpr double dip_floor = 0.9;  // of the last reading; above it, a fall is probably noise or an old message
constexpr int dip_readings_max = 2;

}  // namespace

Counter::Step Counter::take(Millis time, double value) {
  const Reading reading{time, value};
  if (!base_) return move_to(reading, {std::nullopt, true});
  if (value == 0 && base_->value > 0) {
    saw_zero_ = true;
    return {};
  }
  if (held_) return take_after_held(reading);
  if (continues(reading)) return resume(reading);
  // A last digit that flickers must not be counted each time it rises.
  if (value < base_->value && base_->value - value <= std::min(1.5 * usual_until(base_->time), base_->value / 1'000))
    return {};
  const bool counts_from_zero = saw_zero_ && value > 0 && value < dip_floor * base_->value &&
                                value <= std::max(leap_factor * usual_until(time), base_->value / 1'000);
  if (!counts_from_zero) return hold(reading);
  return move_to(reading, {value + rollover_before(reading).value_or(0), was_silent_until(time)});
}

Counter::Step Counter::take_after_held(Reading reading) {
  const Reading held = *held_;
  const bool has_leapt = held.value > base_->value;
  if (has_leapt && reading.value > held.value) return settle_leap(held, reading);
  if (reading.value != held.value && continues(reading)) return resume(reading);
  if (reading.value < held.value || (!has_leapt && reading.value >= base_->value)) {
    hold(reading);
    return {std::nullopt, true};  // It fits neither level.
  }
  const bool may_return = reading.value == held.value || (!has_leapt && held.value > dip_floor * base_->value);
  if (may_return && ++held_for_ < dip_readings_max) return {};
  return has_leapt ? settle_leap(held, reading) : settle_fall(held, reading);
}

Counter::Step Counter::settle_fall(Reading fallen, Reading reading) {
  if (const auto rest = rollover_before(fallen)) return move_to(reading, {*rest + reading.value});
  const bool was_reset = fallen.value >= 0 && fallen.value < base_->value / 2 &&
                         reading.value <= std::max(restart_factor * usual_until(reading.time), base_->value / 1'000);
  if (was_reset) return move_to(reading, {reading.value, was_silent_until(fallen.time)});
  move_to(fallen, {});  // another meter
  return {continues(reading) ? resume(reading).used : hold(reading).used, true};
}

// A load that was switched on keeps its pace, and another meter does not. Two stray values could pass for such a pace.
Counter::Step Counter::settle_leap(Reading leapt, Reading reading) {
  const double leap = leapt.value - base_->value, next = reading.value - leapt.value;
  const double intervals =
      static_cast<double>(leapt.time - base_->time + 1) / static_cast<double>(reading.time - leapt.time + 1);
  if (leap <= base_->value / 100) return resume(reading);
  if (leap > leap_factor * next * std::clamp(intervals, 1.0, restart_factor)) return move_to(reading, {next, true});
  return base_->value == 0 || held_for_++ > 0 ? resume(reading) : Step{};
}

// What came between was stray, unless the meter is so low that it may have started again and passed its old value.
Counter::Step Counter::resume(Reading reading) {
  const double used = reading.value - base_->value;
  const bool had_fallen = saw_zero_ || (held_ && held_->value < base_->value / 2);
  const bool may_have_restarted = had_fallen && reading.value <= restart_factor * usual_until(reading.time);
  recent_.push_back({used, reading.time - base_->time});
  if (recent_.size() > recent_steps) recent_.erase(recent_.begin());
  return move_to(reading, {used, may_have_restarted});
}

Counter::Step Counter::move_to(Reading reading, Step step) {
  base_ = reading;
  held_.reset();
  saw_zero_ = false;
  return step;
}

Counter::Step Counter::hold(Reading reading) {
  held_ = reading;
  held_for_ = 0;
  return {};
}

// An idle or new meter has no pace, and may at most double.
bool Counter::continues(Reading reading) const {
  const double step = reading.value - base_->value, usual = usual_until(reading.time);
  const double factor = was_silent_until(reading.time) ? restart_factor : leap_factor;
  return step >= 0 && step <= (usual > 0 ? factor * usual : std::abs(base_->value));
}

// A meter reports either at a pace or after each unit that it has counted, so this is at least its smallest step.
double Counter::usual_until(Millis time) const {
  Pace all;
  double smallest = 0;
  for (const Pace& each : recent_) {
    all = {all.used + each.used, all.took + each.took};
    if (each.used > 0 && (smallest == 0 || each.used < smallest)) smallest = each.used;
  }
  if (all.took == 0) return smallest;
  return std::max(smallest, all.used * static_cast<double>(time - base_->time) / static_cast<double>(all.took));
}

bool Counter::was_silent_until(Millis time) const {
  return !recent_.empty() && time - base_->time > 4 * std::ranges::max(recent_, {}, &Pace::took).took;
}

// What the meter has counted up to the end of its display or register, if it stood just before that.
std::optional<double> Counter::rollover_before(Reading fallen) const {
  if (base_->value <= 0 || fallen.value < 0) return std::nullopt;
  const double usual = usual_until(fallen.time), display = std::pow(10, std::floor(std::log10(base_->value)) + 1);
  for (const double end : {display, 0x1p16, 0x1p24, 0x1p31, 0x1p32, 0x1p24 / 1'000, 0x1p32 / 1'000})
    if (const double rest = end - base_->value;
        rest > 0 && rest <= end / 50 && rest + fallen.value <= (usual > 0 ? restart_factor * usual : end / 50))
      return rest;
  return std::nullopt;
}

}  // namespace edgelog::streams
