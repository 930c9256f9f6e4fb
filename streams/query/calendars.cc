#include "streams/query/calendars.h"

#include <utility>

#include "common/text/iso8601.h"

namespace edgelog::streams {
namespace {

constexpr Millis first_monday = 4 * day_ms;
constexpr Millis start_of_2026 = 1'767'225'600'000;

class ShiftedCalendar : public Calendar {
 public:
  ShiftedCalendar(Millis every, Millis shift) : every_(every), shift_(shift) {}
  std::int64_t number_at(Millis time) const override { return divide_down(time + shift_, every_); }
  Millis start_of(std::int64_t number) const override { return number * every_ - shift_; }

 private:
  Millis every_, shift_;
};

class LocalCalendar : public Calendar {
 public:
  explicit LocalCalendar(Zone zone) : zone_(std::move(zone)) {}

  // When the clocks go back over the start of a pane, that pane has begun and goes on.
  std::int64_t number_at(Millis time) const override {
    const std::int64_t number = local_number(zone_.to_local(time));
    return start_of(number + 1) <= time ? number + 1 : number;
  }
  Millis start_of(std::int64_t number) const override { return zone_.from_local(local_start(number)); }

 private:
  virtual std::int64_t local_number(Millis local) const = 0;
  virtual Millis local_start(std::int64_t number) const = 0;

  Zone zone_;
};

class ClockCalendar : public LocalCalendar {
 public:
  ClockCalendar(const Zone& zone, Millis every, Millis first) : LocalCalendar(zone), every_(every), first_(first) {}

 private:
  std::int64_t local_number(Millis local) const override { return divide_down(local - first_, every_); }
  Millis local_start(std::int64_t number) const override { return first_ + number * every_; }

  Millis every_, first_;
};

class MonthCalendar : public LocalCalendar {
 public:
  MonthCalendar(const Zone& zone, std::int64_t months) : LocalCalendar(zone), months_(months) {}

 private:
  std::int64_t local_number(Millis local) const override {
    const text::Date date = text::date_of(divide_down(local, day_ms));
    return divide_down((date.year - 1970) * 12 + date.month - 1, months_);
  }
  Millis local_start(std::int64_t number) const override {
    const std::int64_t month = number * months_, years = divide_down(month, 12);
    return text::days_of({1970 + years, month - years * 12 + 1, 1}) * day_ms;
  }

  std::int64_t months_;
};

}  // namespace

std::shared_ptr<const Calendar> clock_calendar(const Zone& zone, Millis every) {
  if (every > hour_ms) return std::make_shared<ClockCalendar>(zone, every, 0);
  return std::make_shared<ShiftedCalendar>(every, zone.to_local(start_of_2026) - start_of_2026);
}

std::shared_ptr<const Calendar> week_calendar(const Zone& zone, Millis every) {
  return std::make_shared<ClockCalendar>(zone, every, first_monday);
}

std::shared_ptr<const Calendar> month_calendar(const Zone& zone, std::int64_t months) {
  return std::make_shared<MonthCalendar>(zone, months);
}

}  // namespace edgelog::streams
