#pragma once
// Folds events into partial rows, as a Shortcut has planned them. One thread.
#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <unordered_map>

#include "streams/ask/shortcut.h"
#include "streams/query/scratch.h"
#include "streams/sql/partial_rows.h"

namespace edgelog::streams {

// Of one number in the events of a partial row.
struct NumberSummary {
  double sample = no_number;  // that of one event
  double sum = 0, lost = 0, least = HUGE_VAL, greatest = -HUGE_VAL;
  std::int64_t count = 0;

  // Adds every `step`th value that is not NULL.
  void add(std::span<const double> values, std::size_t step);
  void merge(const NumberSummary& more) {
    const double after = sum + more.sum;
    lost += lost_in_addition(sum, more.sum, after) + more.lost;
    sum = after;
    least = std::min(least, more.least);
    greatest = std::max(greatest, more.greatest);
    count += more.count;
  }
};

struct Partial {
  std::string_view key;  // As the time, it stands for those of all its events.
  Millis time = 0;
  std::int64_t events = 0;
  std::span<const NumberSummary> numbers;  // as in Shortcut::numbers
};
using TakePartial = std::function<Status(const Partial&)>;

class Partials {
 public:
  explicit Partials(const Shortcut& fold) : fold_(fold), width_(fold.numbers.size()) {}

  // The same for all keys that the SELECT cannot tell apart. It is valid until drain().
  std::size_t place_of(std::string_view key);
  // `values` has one for each of Shortcut::numbers.
  void add(std::size_t place, Millis time, const double* values) { add_to(row_for(place, time, values), 1, values); }
  // The same for `count` events, whose values follow each other. `time_at` takes the number of one.
  void add_all(std::size_t place, std::size_t count, const auto& time_at, const double* values) {
    for (std::size_t from = 0, to = 0; from < count; from = to) {
      const std::size_t row = row_for(place, time_at(from), values + from * width_);
      const Place& last = places_[place];
      to = from + 1;
      while (to < count && last.has(time_at(to), compares_ ? band_of(values + to * width_) : 0)) ++to;
      add_to(row, to - from, values + from * width_);
    }
  }
  // The same for events whose times all lie in the period of `time`.
  void add_all_at(std::size_t place, std::size_t count, Millis time, const double* values) {
    if (compares_) return add_all(place, count, [time](std::size_t) { return time; }, values);
    add_to(row_for(place, time, values), count, values);
  }
  void add(const Partial& partial);

  std::size_t bytes() const;
  // Both go by the order of the rows' first events. The second removes them.
  Status read(const TakePartial& take) const;
  Status drain(const TakePartial& take);

 private:
  struct Identity {
    Millis period = 0;  // its start
    std::uint32_t place = 0, band = 0;
    bool operator==(const Identity&) const = default;
  };
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(const Identity& identity) const;
    std::size_t operator()(std::string_view name) const { return std::hash<std::string_view>()(name); }
  };
  // The next event of a place mostly belongs to the row of its last one.
  struct Place {
    std::string key;
    Range period = {};
    std::uint32_t band = 0;
    std::size_t row = 0;

    bool has(Millis time, std::uint32_t its_band) const {
      return time >= period.from && time < period.to && its_band == band;
    }
  };
  struct Head {
    std::size_t place = 0;
    Millis time = 0;
    std::int64_t events = 0;
  };

  std::size_t row_for(std::size_t place, Millis time, const double* values) {
    const Place& last = places_[place];
    const std::uint32_t band = compares_ ? band_of(values) : 0;
    return last.has(time, band) ? last.row : find_row(place, time, band, values);
  }
  void add_to(std::size_t row, std::size_t events, const double* values);
  std::uint32_t band_of(const double* values) const;
  std::size_t find_row(std::size_t place, Millis time, std::uint32_t band, const double* values);
  Range period_of(Millis time);

  const Shortcut& fold_;
  std::size_t width_;
  bool compares_ = std::ranges::any_of(fold_.numbers, [](const auto& number) { return !number.cuts.empty(); });
  std::vector<Place> places_;
  std::unordered_map<std::string, std::size_t, Hash, std::equal_to<>> place_numbers_;
  std::size_t key_bytes_ = 0;
  std::map<Millis, Range> periods_;  // by their end
  std::unordered_map<Identity, std::size_t, Hash> rows_;
  std::vector<Head> heads_;
  std::vector<NumberSummary> summaries_;  // `width_` for each row
  std::vector<double> samples_;
};

// The partial rows of a whole period. Those that exceed their share of memory go to scratch files, and later events
// then begin new rows.
class PartialStore {
 public:
  PartialStore(const Shortcut& fold, const Query& query, const std::string& directory)
      : width_(fold.numbers.size()),
        bytes_max_(query.resident_bytes_max()),
        open_(fold),
        scratch_(directory, query.scratch) {}

  Status add(const Partials& later);
  Status read(const TakePartial& take) const;
  // How many rows were added, of which some may have merged.
  std::uint64_t added() const { return added_; }

 private:
  std::size_t width_, bytes_max_;
  Partials open_;
  Scratch scratch_;
  Bucket closed_;
  std::uint64_t added_ = 0;
};

}  // namespace edgelog::streams
