#pragma once
// What steps_of() does, for readings that come one by one. It keeps only a few of them. Pure.
#include <functional>

#include "common/meter/replacement.h"
#include "common/meter/trail.h"

namespace edgelog::meter {

// Between readings that are so far apart, a reset can hide a hundredth of a month's use.
inline constexpr std::int64_t seldom_read_ms = 7 * 3'600'000;

// A replacement is sought so far from its recorded time: with both of its readings, and without.
inline constexpr std::int64_t replacement_reach_ms = 45 * 86'400'000LL, vague_replacement_reach_ms = 2 * 86'400'000LL;

// Readings are numbered from 0, in the order in which they are added.
class RunningCounter {
 public:
  // Gives the step of a reading from `first_own` on. The caller keeps the steps, and each begins empty.
  using StepOf = std::function<Step&(std::size_t index)>;

  // `replacements` outlive it.
  RunningCounter(std::string_view field, std::size_t first_own, StepOf step_of,
                 std::span<const Replacement> replacements = {});

  void add(Reading reading);
  // Call it once, after the last reading.
  void finish();
  // The readings whose steps add() and finish() may still change. There are at most ten, of any age.
  std::vector<std::size_t> open_steps() const;

  // A step that was taken for a replacement.
  struct Exchange {
    std::size_t index = 0;
    bool old_last_fits = true, new_first_fits = true;  // An unknown reading fits.
  };
  const std::vector<Exchange>& exchanges() const { return exchanges_; }

 private:
  struct Numbered : Reading {
    std::size_t index = 0;
  };
  // A reading below the last one, until later ones show what it was.
  struct Fall : Numbered {
    bool has_lasted = false;
  };
  static constexpr std::size_t zeros_min = 1 + confirmations;

  void take();
  // counter_exchange.cc has these.
  bool take_replacement();
  bool take_due(std::span<const Replacement> due);
  bool take_misdated(const Replacement& one);
  bool explains_step(std::span<const Replacement> some) const;
  bool is_jump() const;
  bool is_implausible(double used) const;
  std::optional<double> part_between(std::optional<double> from, std::optional<double> to) const;
  Step step_across(std::span<const Replacement> some) const;
  void change_meter(std::span<const Replacement> some, Step step);

  void drop_pending_above(double value);
  void end_dip();
  bool may_have_restarted(Reading reading) const;
  bool restarted_in_pause() const;
  void follow_fall();
  void take_fall();
  void settle_fall(Numbered fallen);
  void take_rise(Numbered reading);
  void confirm();
  void count(Point& point);
  bool is_first_true_reading(const Point& point) const;
  void take_back(std::size_t points);
  void start_at(Numbered reading, Step step);
  void book(std::size_t index, Step step);
  bool is_large(double rise, double level) const;
  bool is_huge(double rise, std::int64_t time_ms) const;
  double top() const { return trail_[0].value; }
  std::int64_t previous_ms() const { return times_[(now_.index - 1) % zeros_min]; }

  std::size_t first_own_;
  std::optional<double> one_kwh_, large_;
  StepOf step_of_;
  std::span<const Replacement> replacements_;
  const Replacement* last_taken_ = nullptr;
  std::vector<Exchange> exchanges_;
  Numbered now_;
  std::size_t added_ = 0, started_at_ = 0;
  std::size_t zeros_ = 0;                        // in a row, just before now_
  std::array<std::int64_t, zeros_min> times_{};  // of the readings before now_, by their index
  Trail trail_;
  std::size_t pending_ = 0;  // points of the trail
  std::optional<Fall> fall_;
  bool saw_zero_ = false;  // since the trail's newest point
};

}  // namespace edgelog::meter
