#pragma once
// How a question can spare the SELECT most events of a topic. It is planned from the text alone, before any event is
// read, so it rests on assumptions about the fields. Where one fails, the question reads again without a shortcut.
// docs/internals/decisions/reads.md gives the reasons.
#include <cmath>
#include <limits>
#include <span>

#include "streams/ask/named_sites.h"
#include "streams/ask/question.h"
#include "streams/ask/survey.h"
#include "streams/ask/time_grain.h"

namespace edgelog::streams {

inline constexpr double no_number = std::numeric_limits<double>::quiet_NaN();  // NULL

struct Shortcut {
  enum class Way : unsigned char {
    none,
    filter,       // The scan drops the events that fail a condition on a number.
    fold,         // The scan makes one partial row of all events that the SELECT cannot tell apart.
    fold_meters,  // The same, but only after consumption() is computed from the stored readings.
  };
  // What the SELECT reads of an event's key.
  enum class Place : unsigned char { none, site, key };

  // A column that is assumed to have only numbers and NULL.
  struct Number {
    std::string column;  // in lower case
    std::string field;   // as the SELECT spells it; empty for consumption()
    bool is_aggregated = false;
    std::vector<double> cuts = {};  // the constants with which it is compared, in rising order
    // The WHERE passes at most these, and what lies between them.
    double least = -std::numeric_limits<double>::infinity(), greatest = std::numeric_limits<double>::infinity();

    bool is_limited() const { return std::isfinite(least) || std::isfinite(greatest); }
  };

  Way way = Way::none;
  std::vector<Number> numbers = {};
  Names no_fields = {};  // They are assumed to mean something else, such as a result or the key's site.
  Place place = Place::none;
  TimeGrain grain = {};

  explicit operator bool() const { return way != Way::none; }
  bool folds() const { return way == Way::fold || way == Way::fold_meters; }
  bool works_in_scan() const { return way == Way::filter || way == Way::fold; }
  // For a filter. `values` has one for each of `numbers`.
  bool passes(const double* values) const {
    for (std::size_t i = 0; i < numbers.size(); ++i)
      if (!(values[i] >= numbers[i].least && values[i] <= numbers[i].greatest)) return false;
    return true;
  }
  // Adds it unless it is there.
  Number& number_for(const std::string& column, const std::string& field);

  // False as soon as the events that were read contradict an assumption.
  bool may_fit(const Survey& survey) const;
  // Whether all assumptions hold for the topic as the SELECT finally sees it.
  bool fits(const Source& source) const;
};

// One for each source of `outline`. `directory` takes scratch files.
std::vector<Shortcut> shortcuts_of(const Question& question, const Query& outline, const std::string& directory);

// What a field of the type "reading" makes of the value.
double reading_in(const json::Value& value);

}  // namespace edgelog::streams
