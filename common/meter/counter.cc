#include "common/meter/counter.h"

#include <cmath>
#include <utility>

#include "common/meter/running_counter.h"

namespace edgelog::meter {
namespace {

using Kind = Point::Kind;

constexpr double huge_factor = 50;  // times the largest recent step
constexpr double dip_floor = 0.9;   // of the last reading; above it, a fall is probably noise or an old message
constexpr double hour_ms = 3'600'000;
constexpr double daily_counter_kw_max = 2;

// One kWh in the field's unit, if its name says that it counts energy.
std::optional<double> one_kwh_of(std::string_view field) {
  if (field.ends_with("kwh")) return 1;
  return field.ends_with("_wh") ? std::optional(1'000.0) : std::nullopt;
}

// 100 kWh or 100 m³, if the name has a unit.
std::optional<double> large_rise_of(std::string_view field) {
  if (const auto kwh = one_kwh_of(field)) return 100 * *kwh;
  return field.ends_with("m3") ? std::optional(100.0) : std::nullopt;
}

}  // namespace

RunningCounter::RunningCounter(std::string_view field, std::size_t first_own, StepOf step_of,
                               std::span<const Replacement> replacements)
    : first_own_(first_own),
      one_kwh_(one_kwh_of(field)),
      large_(large_rise_of(field)),
      step_of_(std::move(step_of)),
      replacements_(replacements) {}

void RunningCounter::add(Reading reading) {
  now_ = {reading, added_++};
  if (now_.index == 0)
    start_at(now_, {.doubt = Doubt::first_reading});
  else if (!take_replacement())
    take();
  zeros_ = reading.value == 0 ? zeros_ + 1 : 0;
  times_[now_.index % zeros_min] = reading.time_ms;
}

void RunningCounter::finish() {
  if (fall_ || saw_zero_) book(now_.index, {.doubt = Doubt::unconfirmed});
  for (std::size_t age = 0; age < trail_.size(); ++age)
    if (trail_[age].is_pending()) book(trail_[age].index, {.doubt = Doubt::unconfirmed});
}

std::vector<std::size_t> RunningCounter::open_steps() const {
  std::vector<std::size_t> open;
  if (added_ > 0) open.push_back(now_.index);
  if (fall_) open.push_back(fall_->index);
  for (std::size_t age = 0; age < trail_.size(); ++age) open.push_back(trail_[age].index);
  std::erase_if(open, [&](std::size_t index) { return index < first_own_; });
  return open;
}

void RunningCounter::take() {
  const double value = now_.value;
  if (pending_ > 0) drop_pending_above(value);
  if (saw_zero_ && restarted_in_pause()) return start_at(now_, {value, Doubt::fall});
  if (value > top() && now_.index <= started_at_ + history) end_dip();
  if (value >= top())
    take_rise(now_);
  else if (value == 0)
    saw_zero_ = true;
  else if (fall_)
    follow_fall();
  else
    take_fall();
}

// A zero says nothing, unless the meter stood at zero before.
void RunningCounter::drop_pending_above(double value) {
  for (std::size_t age = trail_.size(); age-- > 0;) {
    const Point& point = trail_[age];
    if (!point.is_pending() || point.value <= value || (value == 0 && point.rise != point.value)) continue;
    take_back(age + 1);
    if (value < top()) book(now_.index, {.doubt = Doubt::fall});  // The rise may have been real, and this a reset.
    return;
  }
}

// A sum of three phases dips while one is missing, and a hub may send -1 for a while. The way back up is no use. A
// counter with a daily reset looks the same if the dip began at zero, and the rise is small or follows a silence.
void RunningCounter::end_dip() {
  const Reading reading = now_;
  const std::size_t points = trail_.dip_ended_by(reading.value);
  if (points == 0) return;
  const Pace pace = trail_.pace_until(reading.time_ms);
  const double rise = reading.value - top();
  if (rise <= (pace.was_silent ? restart_factor : huge_factor) * pace.largest) return;
  const Point& start = trail_[points - 1];
  const bool began_at_zero = start.rise > 0 || (start.value >= 0 && start.value < reading.value / 4);
  const bool may_be_use = began_at_zero && (pace.was_silent || !is_large(rise, top()));
  if (!may_be_use) take_back(points);
  book(now_.index, {.doubt = Doubt::fall});
}

// What came between was stray, unless the meter is so low that it may have started again and passed its old value.
bool RunningCounter::may_have_restarted(Reading reading) const {
  const bool had_fallen = saw_zero_ || (fall_ && fall_->value < top() / 2);
  if (!had_fallen) return false;
  const Pace pace = trail_.pace_until(reading.time_ms);
  return reading.value <= restart_factor * pace.usual || (pace.was_silent && !is_large(reading.value, top()));
}

// Zeros are stray if the meter leaps back, and a reset if it climbs back. A pause hides which it did. Then confirmed
// zeros are a reset if a daily counter could have climbed to this reading, and a lifetime counter would read otherwise:
// that one goes on at its pace, or boots from a saved value a few steps back. decisions/energy.md has the cost.
bool RunningCounter::restarted_in_pause() const {
  const Reading reading = now_;
  if (zeros_ < zeros_min || reading.value <= 0 || !one_kwh_) return false;
  const std::int64_t first_zero_ms = times_[now_.index % zeros_min], last_zero_ms = previous_ms();
  const std::int64_t pause_ms = reading.time_ms - last_zero_ms;
  if (pause_ms <= last_zero_ms - first_zero_ms) return false;
  const double hours = std::min(24.0, static_cast<double>(pause_ms) / hour_ms);
  if (reading.value > daily_counter_kw_max * hours * *one_kwh_) return false;
  const Pace pace = trail_.pace_until(reading.value > top() ? reading.time_ms : trail_[0].time_ms);
  return std::abs(reading.value - top()) > std::max(top() / 100, restart_factor * pace.largest);
}

void RunningCounter::take_fall() {
  const Reading reading = now_;
  const Pace pace = trail_.pace_until(reading.time_ms);
  const bool counts_from_zero =
      saw_zero_ && reading.value > 0 && reading.value < dip_floor * top() && !is_huge(reading.value, reading.time_ms);
  if (counts_from_zero)
    return start_at(now_, {reading.value + trail_.rollover_before(reading).value_or(0),
                           pace.was_silent ? Doubt::fall : Doubt::none});
  // A last digit that flickers must not be counted each time it rises.
  const bool flickers =
      top() - reading.value <= std::min(1.5 * trail_.pace_until(trail_[0].time_ms).usual, top() / 1'000);
  if (!flickers || trail_.taken_back_by(reading.value, now_.index) > 0) fall_ = Fall{now_};
}

void RunningCounter::follow_fall() {
  const double value = now_.value, fallen = fall_->value;
  if (value < fallen) {
    fall_ = Fall{now_};
    return book(now_.index, {.doubt = Doubt::fall});  // It fits neither level.
  }
  const bool may_return = value == fallen || fallen > dip_floor * top();
  if (may_return && !std::exchange(fall_->has_lasted, true)) return;
  settle_fall({*fall_, fall_->index});
  take_rise(now_);
}

void RunningCounter::settle_fall(Numbered fallen) {
  if (const std::size_t points = trail_.taken_back_by(fallen.value, fallen.index); points > 0) {
    take_back(points);
    return take_rise(fallen);
  }
  if (const auto rest = trail_.rollover_before(fallen)) return start_at(fallen, {*rest + fallen.value});
  const Pace pace = trail_.pace_until(now_.time_ms);
  const bool is_low = fallen.value >= 0 && fallen.value < top() / 2;
  if (!is_low || fallen.value > std::max(restart_factor * pace.usual, top() / 1'000))
    return start_at(fallen, {.doubt = Doubt::fall});  // another meter
  const bool may_lack_use =
      trail_.pace_until(fallen.time_ms).was_silent || fallen.time_ms - trail_[0].time_ms >= seldom_read_ms;
  start_at(fallen, {fallen.value, may_lack_use ? Doubt::fall : Doubt::none});
}

bool RunningCounter::is_large(double rise, double level) const { return rise > large_.value_or(std::abs(level) / 10); }

// For a meter above zero, it only decides when a rise counts and whether it is marked (M1).
bool RunningCounter::is_huge(double rise, std::int64_t time_ms) const {
  if (!is_large(rise, top())) return false;
  const Pace pace = trail_.pace_until(time_ms);
  if (pace.steps > 0) return rise > huge_factor * pace.largest;
  // A running query knows only one earlier reading of a monthly meter, and could never confirm its rise.
  const double days = std::max(1.0, static_cast<double>(time_ms - trail_[0].time_ms) / (24 * hour_ms));
  return rise > std::abs(top()) && is_large(rise / days, top());
}

void RunningCounter::take_rise(Numbered reading) {
  const std::size_t index = reading.index;
  Point point{{reading.time_ms, reading.value},
              index,
              Kind::counted,
              reading.value - top(),
              reading.time_ms - trail_[0].time_ms};
  ASSERT(point.rise >= 0);
  if (may_have_restarted(reading)) book(index, {.doubt = Doubt::fall});
  if (is_huge(point.rise, reading.time_ms))
    point.kind = Kind::huge;
  else if (pending_ > 0 && is_large(point.rise, top()))
    point.kind = Kind::waiting;
  else
    book(index, {point.rise});
  trail_.push(point);
  fall_.reset();
  saw_zero_ = false;
  if (point.is_pending()) ++pending_;
  if (pending_ > 0) confirm();
}

void RunningCounter::confirm() {
  // A meter that has just begun to count has no earlier steps, so the next one is the measure.
  Point& previous = trail_[1];
  if (previous.kind == Kind::huge && (previous.rise == previous.value || previous.index == 1) &&
      previous.rise <= huge_factor * trail_[0].rise)
    previous.kind = Kind::waiting;
  for (std::size_t age = trail_.size(); age-- > 0;) {
    Point& point = trail_[age];
    if (point.kind == Kind::huge && age < confirmations) return;
    if (!point.is_pending()) continue;
    count(point);
    --pending_;
  }
}

void RunningCounter::count(Point& point) {
  if (is_first_true_reading(point)) {
    book(point.index, {.doubt = Doubt::first_reading});
    point = {{point.time_ms, point.value}, point.index};
    return;
  }
  const bool was_huge = point.kind == Kind::huge;
  book(point.index, {point.rise, was_huge ? Doubt::huge_rise : Doubt::none});
  point.kind = was_huge ? Kind::leap : Kind::counted;
}

// A hub sends 0 or -1 until it has heard the meter. A new meter also begins at 0, but does not count a large amount in
// each hour of its first step and next to nothing in its second.
bool RunningCounter::is_first_true_reading(const Point& point) const {
  const double hours = std::max(1.0, static_cast<double>(point.took_ms) / hour_ms);
  return point.kind == Kind::huge && point.rise >= point.value && large_ && point.rise > *large_ * hours;
}

void RunningCounter::take_back(std::size_t points) {
  for (; points > 0 && trail_.size() > 1; --points) {
    const Point point = trail_[0];
    trail_.pop();
    if (point.kind == Kind::leap && point.index >= first_own_) step_of_(point.index).doubt = Doubt::none;
    if (point.is_pending())
      --pending_;
    else if (point.rise > 0)
      book(point.index, {-point.rise, point.index < first_own_ ? Doubt::correction : Doubt::none});
  }
  fall_.reset();
}

void RunningCounter::start_at(Numbered reading, Step step) {
  book(reading.index, step);
  trail_.push({{reading.time_ms, reading.value}, reading.index, Kind::start, step.used.value_or(0)});
  started_at_ = reading.index;
  fall_.reset();
  saw_zero_ = false;
  if (pending_ > 0) confirm();
}

// M2
void RunningCounter::book(std::size_t index, Step step) {
  if (now_.index < first_own_) return;
  Step& booked = step_of_(index < first_own_ ? now_.index : index);
  if (step.used) booked.used = booked.used.value_or(0) + *step.used;
  if (step.in_doubt()) booked.doubt = step.doubt;
}

std::vector<Step> steps_of(std::span<const Reading> readings, std::size_t first_own, std::string_view field,
                           std::span<const Replacement> replacements) {
  ASSERT(first_own <= readings.size());
  std::vector<Step> steps(readings.size() - first_own);
  if (steps.empty()) return steps;
  RunningCounter counter(
      field, first_own, [&](std::size_t index) -> Step& { return steps[index - first_own]; }, replacements);
  for (const Reading& reading : readings) counter.add(reading);
  counter.finish();
  return steps;
}

}  // namespace edgelog::meter
