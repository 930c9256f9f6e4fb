#include "common/meter/counter.h"

#include <cmath>
#include <utility>

#include "common/meter/trail.h"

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

class Counter {
 public:
  Counter(std::span<const Reading> readings, std::size_t first_own, std::string_view field)
      : readings_(readings),
        first_own_(first_own),
        one_kwh_(one_kwh_of(field)),
        large_(large_rise_of(field)),
        steps_(readings.size() - first_own) {}

  std::vector<Step> run() &&;

 private:
  // A reading below the last one, until later ones show what it was.
  struct Fall {
    std::size_t index;
    bool has_lasted = false;
  };

  void take();
  void drop_pending_above(double value);
  void end_dip();
  bool may_have_restarted(std::size_t index) const;
  bool restarted_in_pause() const;
  void follow_fall();
  void take_fall();
  void settle_fall(std::size_t index);
  void take_rise(std::size_t index);
  void confirm();
  void count(Point& point);
  bool is_first_true_reading(const Point& point) const;
  void take_back(std::size_t points);
  void start_at(std::size_t index, Step step);
  void book(std::size_t index, Step step);
  bool is_large(double rise, double level) const { return rise > large_.value_or(std::abs(level) / 10); }
  bool is_huge(double rise, std::int64_t time_ms) const;
  double top() const { return trail_[0].value; }

  const std::span<const Reading> readings_;
  const std::size_t first_own_;
  const std::optional<double> one_kwh_, large_;
  std::vector<Step> steps_;
  std::size_t now_ = 0, started_at_ = 0;
  Trail trail_;
  std::size_t pending_ = 0;  // points of the trail
  std::optional<Fall> fall_;
  bool saw_zero_ = false;  // since the trail's newest point
};

std::vector<Step> Counter::run() && {
  start_at(0, {.doubt = Doubt::first_reading});
  while (now_ + 1 < readings_.size()) {
    ++now_;
    take();
  }
  if (fall_ || saw_zero_) book(now_, {.doubt = Doubt::unconfirmed});
  for (std::size_t age = 0; age < trail_.size(); ++age)
    if (trail_[age].is_pending()) book(trail_[age].index, {.doubt = Doubt::unconfirmed});
  return std::move(steps_);
}

void Counter::take() {
  const double value = readings_[now_].value;
  if (pending_ > 0) drop_pending_above(value);
  if (saw_zero_ && restarted_in_pause()) return start_at(now_, {value, Doubt::fall});
  if (value > top() && now_ <= started_at_ + history) end_dip();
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
void Counter::drop_pending_above(double value) {
  for (std::size_t age = trail_.size(); age-- > 0;) {
    const Point& point = trail_[age];
    if (!point.is_pending() || point.value <= value || (value == 0 && point.rise != point.value)) continue;
    take_back(age + 1);
    if (value < top()) book(now_, {.doubt = Doubt::fall});  // The rise may have been real, and this a reset.
    return;
  }
}

// A sum of three phases dips while one is missing, and a hub may send -1 for a while. The way back up is no use. A
// counter with a daily reset looks the same if the dip began at zero, and the rise is small or follows a silence.
void Counter::end_dip() {
  const Reading reading = readings_[now_];
  const std::size_t points = trail_.dip_ended_by(reading.value);
  if (points == 0) return;
  const Pace pace = trail_.pace_until(reading.time_ms);
  const double rise = reading.value - top();
  if (rise <= (pace.was_silent ? restart_factor : huge_factor) * pace.largest) return;
  const Point& start = trail_[points - 1];
  const bool began_at_zero = start.rise > 0 || (start.value >= 0 && start.value < reading.value / 4);
  const bool may_be_use = began_at_zero && (pace.was_silent || !is_large(rise, top()));
  if (!may_be_use) take_back(points);
  book(now_, {.doubt = Doubt::fall});
}

// What came between was stray, unless the meter is so low that it may have started again and passed its old value.
bool Counter::may_have_restarted(std::size_t index) const {
  const bool had_fallen = saw_zero_ || (fall_ && readings_[fall_->index].value < top() / 2);
  if (!had_fallen) return false;
  const Reading reading = readings_[index];
  const Pace pace = trail_.pace_until(reading.time_ms);
  return reading.value <= restart_factor * pace.usual || (pace.was_silent && !is_large(reading.value, top()));
}

// Zeros are stray if the meter leaps back, and a reset if it climbs back. A pause hides which it did. Then confirmed
// zeros are a reset if a daily counter could have climbed to this reading, and a lifetime counter would read otherwise:
// that one goes on at its pace, or boots from a saved value a few steps back. decisions/energy.md has the cost.
bool Counter::restarted_in_pause() const {
  constexpr std::size_t zeros_min = 1 + confirmations;
  const Reading reading = readings_[now_];
  if (now_ < zeros_min || reading.value <= 0 || !one_kwh_) return false;
  const auto zeros = readings_.subspan(now_ - zeros_min, zeros_min);
  if (std::ranges::any_of(zeros, [](const Reading& one) { return one.value != 0; })) return false;
  const std::int64_t pause_ms = reading.time_ms - zeros.back().time_ms;
  if (pause_ms <= zeros.back().time_ms - zeros.front().time_ms) return false;
  const double hours = std::min(24.0, static_cast<double>(pause_ms) / hour_ms);
  if (reading.value > daily_counter_kw_max * hours * *one_kwh_) return false;
  const Pace pace = trail_.pace_until(reading.value > top() ? reading.time_ms : trail_[0].time_ms);
  return std::abs(reading.value - top()) > std::max(top() / 100, restart_factor * pace.largest);
}

void Counter::take_fall() {
  const Reading reading = readings_[now_];
  const Pace pace = trail_.pace_until(reading.time_ms);
  const bool counts_from_zero =
      saw_zero_ && reading.value > 0 && reading.value < dip_floor * top() && !is_huge(reading.value, reading.time_ms);
  if (counts_from_zero)
    return start_at(now_, {reading.value + trail_.rollover_before(reading).value_or(0),
                           pace.was_silent ? Doubt::fall : Doubt::none});
  // A last digit that flickers must not be counted each time it rises.
  const bool flickers =
      top() - reading.value <= std::min(1.5 * trail_.pace_until(trail_[0].time_ms).usual, top() / 1'000);
  if (!flickers || trail_.taken_back_by(reading.value, now_) > 0) fall_ = Fall{now_};
}

void Counter::follow_fall() {
  const double value = readings_[now_].value, fallen = readings_[fall_->index].value;
  if (value < fallen) {
    fall_ = Fall{now_};
    return book(now_, {.doubt = Doubt::fall});  // It fits neither level.
  }
  const bool may_return = value == fallen || fallen > dip_floor * top();
  if (may_return && !std::exchange(fall_->has_lasted, true)) return;
  settle_fall(fall_->index);
  take_rise(now_);
}

void Counter::settle_fall(std::size_t index) {
  const Reading fallen = readings_[index];
  if (const std::size_t points = trail_.taken_back_by(fallen.value, index); points > 0) {
    take_back(points);
    return take_rise(index);
  }
  if (const auto rest = trail_.rollover_before(fallen)) return start_at(index, {*rest + fallen.value});
  const Pace pace = trail_.pace_until(readings_[now_].time_ms);
  const bool is_low = fallen.value >= 0 && fallen.value < top() / 2;
  if (!is_low || fallen.value > std::max(restart_factor * pace.usual, top() / 1'000))
    return start_at(index, {.doubt = Doubt::fall});  // another meter
  start_at(index, {fallen.value, trail_.pace_until(fallen.time_ms).was_silent ? Doubt::fall : Doubt::none});
}

// For a meter above zero, it only decides when a rise counts and whether it is marked (M1).
bool Counter::is_huge(double rise, std::int64_t time_ms) const {
  if (!is_large(rise, top())) return false;
  const Pace pace = trail_.pace_until(time_ms);
  if (pace.steps > 0) return rise > huge_factor * pace.largest;
  // A running query knows only one earlier reading of a monthly meter, and could never confirm its rise.
  const double days = std::max(1.0, static_cast<double>(time_ms - trail_[0].time_ms) / (24 * hour_ms));
  return rise > std::abs(top()) && is_large(rise / days, top());
}

void Counter::take_rise(std::size_t index) {
  const Reading reading = readings_[index];
  Point point{reading, index, Kind::counted, reading.value - top(), reading.time_ms - trail_[0].time_ms};
  ASSERT(point.rise >= 0);
  if (may_have_restarted(index)) book(index, {.doubt = Doubt::fall});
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

void Counter::confirm() {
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

void Counter::count(Point& point) {
  if (is_first_true_reading(point)) {
    book(point.index, {.doubt = Doubt::first_reading});
    point = {readings_[point.index], point.index};
    return;
  }
  const bool was_huge = point.kind == Kind::huge;
  book(point.index, {point.rise, was_huge ? Doubt::huge_rise : Doubt::none});
  point.kind = was_huge ? Kind::leap : Kind::counted;
}

// A hub sends 0 or -1 until it has heard the meter. A new meter also begins at 0, but does not count a large amount in
// each hour of its first step and next to nothing in its second.
bool Counter::is_first_true_reading(const Point& point) const {
  const double hours = std::max(1.0, static_cast<double>(point.took_ms) / hour_ms);
  return point.kind == Kind::huge && point.rise >= point.value && large_ && point.rise > *large_ * hours;
}

void Counter::take_back(std::size_t points) {
  for (; points > 0 && trail_.size() > 1; --points) {
    const Point point = trail_[0];
    trail_.pop();
    if (point.kind == Kind::leap && point.index >= first_own_) steps_[point.index - first_own_].doubt = Doubt::none;
    if (point.is_pending())
      --pending_;
    else if (point.rise > 0)
      book(point.index, {-point.rise, point.index < first_own_ ? Doubt::correction : Doubt::none});
  }
  fall_.reset();
}

void Counter::start_at(std::size_t index, Step step) {
  book(index, step);
  trail_.push({readings_[index], index, Kind::start, step.used.value_or(0)});
  started_at_ = index;
  fall_.reset();
  saw_zero_ = false;
  if (pending_ > 0) confirm();
}

// M2
void Counter::book(std::size_t index, Step step) {
  if (now_ < first_own_) return;
  Step& booked = steps_[(index < first_own_ ? now_ : index) - first_own_];
  if (step.used) booked.used = booked.used.value_or(0) + *step.used;
  if (step.in_doubt()) booked.doubt = step.doubt;
}

}  // namespace

std::vector<Step> steps_of(std::span<const Reading> readings, std::size_t first_own, std::string_view field) {
  ASSERT(first_own <= readings.size());
  if (first_own == readings.size()) return {};
  return Counter(readings, first_own, field).run();
}

}  // namespace edgelog::meter
