#include "streams/ask/meter_steps.h"

#include <algorithm>

#include "common/meter/intervals.h"
#include "common/meter/running_counter.h"
#include "streams/ask/intervals.h"
#include "streams/engine/counter_columns.h"

namespace edgelog::streams {
namespace {

// Keeps the readings from which the next window starts: the last zeros and the last others.
void keep_history(std::vector<meter::Reading>& readings) {
  std::size_t kept = readings.size();
  for (std::size_t i = readings.size(), zeros = 0, others = 0; i-- > 0 && others < meter::history;)
    if (++(readings[i].value == 0 ? zeros : others) <= meter::history) readings[--kept] = readings[i];
  readings.erase(readings.begin(), readings.begin() + static_cast<std::ptrdiff_t>(kept));
}

Millis event_time_of(const Source& source, const StoredRow& row) {
  const Millis time = row.time();
  return meter::read_at(time) != time && has_counter_reading(source, row) ? meter::read_at(time) : time;
}

// The use of intervals stands in for a counter before its first reading, and from its last one on.
class IntervalSteps {
 public:
  IntervalSteps(const Source& source, const MeterRows& rows, std::size_t field)
      : source_(source), ahead_(rows), field_(field) {}

  Status find_covered_span(const MeterRows& rows, std::size_t counter) {
    for (MeterRows::Reader reader(rows);;) {
      const auto row = TAKE(reader.next());
      if (row == nullptr) return Ok{};
      if (!counter_reading(*row, counter)) continue;
      const Millis time = meter::read_at(row->time());
      covered_ = {covered_ ? covered_->from_ms : time, time};
    }
  }

  // Call it for the rows in their order.
  Result<meter::Step> step_of(const StoredRow& row) {
    const auto used = counter_reading(row, field_);
    if (!used) return meter::Step{};
    const Millis time = event_time_of(source_, row);
    if (covered_) TRY(look_beyond(time));
    const meter::IntervalShare share = meter::share_of(near_, time, covered_.value_or(meter::Span{}));
    return meter::Step{share.uncovered > 0 ? std::optional(*used * share.uncovered) : std::nullopt,
                       share.in_doubt() ? meter::Doubt::overlap : meter::Doubt::none};
  }

 private:
  Status look_beyond(Millis time) {
    while (near_.empty() || near_.back().time_ms <= time) {
      const auto row = TAKE(ahead_.next());
      if (row == nullptr) break;
      const Millis next = event_time_of(source_, *row);
      if (!counter_reading(*row, field_) || (!near_.empty() && near_.back().time_ms == next)) continue;
      if (near_.size() == 3) near_.erase(near_.begin());
      near_.push_back({next});
    }
    return Ok{};
  }

  const Source& source_;
  MeterRows::Reader ahead_;
  std::size_t field_;
  std::optional<meter::Span> covered_;
  std::vector<meter::Reading> near_;  // the times of the present interval and of its two neighbours
};

// A later reading may change the step of an earlier one, so rows wait here until theirs are final.
class MeterCount {
 public:
  MeterCount(const Query& query, const Source& source, const ReplacementsOf& replacements_of, const TakeSteps& take)
      : query_(query),
        source_(source),
        replacements_of_(replacements_of),
        take_(take),
        counters_(source.counters.size()),
        given_(counters_.size()) {}

  Status run(const MeterRows& rows) {
    for (std::size_t i = 0; i < counters_.size(); ++i)
      if (const auto field = interval_field_of(source_, source_.counters[i]))
        TRY(counters_[i].intervals.emplace(source_, rows, *field).find_covered_span(rows, source_.counters[i]));
    Millis window_end = no_time;
    for (MeterRows::Reader reader(rows);;) {
      const auto row = TAKE(reader.next());
      if (row == nullptr) return end_window();
      if (row->time() >= window_end) {
        TRY(end_window());
        window_end = query_.windows.next(row->time());
      }
      TRY(add(*row));
      if (waiting_.size() >= release_at_) TRY(release());
    }
  }

 private:
  static constexpr std::size_t batch_rows = 1'024, waiting_rows_max = 32'768;

  struct Counter {
    std::optional<meter::RunningCounter> running;  // of this window
    std::size_t readings = 0;                      // that it has got
    std::vector<meter::Reading> history;
    std::optional<IntervalSteps> intervals;
  };
  struct Waiting {
    std::size_t at = 0, size = 0;  // in cells_
    bool before_start = false;
  };
  // Of one row and counter.
  struct Slot {
    std::size_t readings = 0;  // as Counter::readings after this row, so the first slot above an index is its own
    meter::Step counted = {}, of_interval = {};
  };

  Slot& slot(std::size_t row, std::size_t counter) { return slots_[row * counters_.size() + counter]; }

  std::size_t row_of(std::size_t counter, std::size_t reading) {
    std::size_t low = 0, high = waiting_.size() - 1;
    if (high == 0 || slot(high - 1, counter).readings <= reading) return high;
    while (low < high) {
      const std::size_t middle = (low + high) / 2;
      if (slot(middle, counter).readings > reading)
        high = middle;
      else
        low = middle + 1;
    }
    return low;
  }

  void begin_window(std::size_t i) {
    Counter& counter = counters_[i];
    keep_history(counter.history);
    counter.readings = counter.history.size();
    const std::string& field = source_.declared[source_.counters[i]].name;
    counter.running.emplace(
        field, counter.readings,
        [this, i](std::size_t reading) -> meter::Step& { return slot(row_of(i, reading), i).counted; },
        replacements_of_(field));
    for (const meter::Reading& reading : counter.history) counter.running->add(reading);
  }

  Status add(const StoredRow& row) {
    waiting_.push_back({cells_.size(), row.row.cells.size(), row.before_start});
    cells_ += row.row.cells;
    for (std::size_t i = 0; i < counters_.size(); ++i) {
      Counter& counter = counters_[i];
      const auto value = counter_reading(row, source_.counters[i]);
      if (value && !counter.running) begin_window(i);
      Slot& own = slots_.emplace_back(Slot{counter.readings += value ? 1U : 0U});
      if (counter.intervals) {
        const auto step = TAKE(counter.intervals->step_of(row));
        own.of_interval = step;
      }
      if (!value) continue;
      if (counter.history.size() >= batch_rows) keep_history(counter.history);
      counter.running->add(counter.history.emplace_back(meter::Reading{meter::read_at(row.time()), *value}));
    }
    return Ok{};
  }

  Status end_window() {
    for (Counter& counter : counters_) {
      if (counter.running) counter.running->finish();
      counter.running.reset();
      counter.readings = 0;
    }
    return release();
  }

  // Passes on the rows whose steps are final, and moves the others to the front.
  Status release() {
    std::vector<std::size_t> open;
    for (std::size_t i = 0; i < counters_.size(); ++i)
      if (counters_[i].running)
        for (const std::size_t reading : counters_[i].running->open_steps()) open.push_back(row_of(i, reading));
    const std::size_t first_open = open.empty() ? waiting_.size() : std::ranges::min(open);
    const bool keeps_order = waiting_.size() - first_open < waiting_rows_max;
    std::string kept_cells;
    std::size_t kept = 0;
    for (std::size_t row = 0; row < waiting_.size(); ++row) {
      const Waiting waiting = waiting_[row];
      if (row < first_open || (!keeps_order && std::ranges::count(open, row) == 0)) {
        if (!waiting.before_start) TRY(pass_on(row));
        continue;
      }
      for (std::size_t i = 0; i < counters_.size(); ++i) slot(kept, i) = slot(row, i);
      waiting_[kept++] = {kept_cells.size(), waiting.size, waiting.before_start};
      kept_cells.append(cells_, waiting.at, waiting.size);
    }
    waiting_.resize(kept);
    slots_.resize(kept * counters_.size());
    cells_.assign(kept_cells);
    release_at_ = std::max(batch_rows, 2 * kept);
    return Ok{};
  }

  Status pass_on(std::size_t row) {
    for (std::size_t i = 0; i < counters_.size(); ++i) {
      const meter::Step& of_interval = slot(row, i).of_interval;
      meter::Step& step = given_[i] = slot(row, i).counted;
      if (of_interval.used) step.used = step.used.value_or(0) + *of_interval.used;
      if (of_interval.in_doubt()) step.doubt = of_interval.doubt;
    }
    return take_(std::string_view(cells_).substr(waiting_[row].at, waiting_[row].size), given_);
  }

  const Query& query_;
  const Source& source_;
  const ReplacementsOf& replacements_of_;
  const TakeSteps& take_;
  std::vector<Counter> counters_;
  std::vector<meter::Step> given_;
  std::vector<Waiting> waiting_;
  std::vector<Slot> slots_;
  std::string cells_;
  std::size_t release_at_ = batch_rows;
};

}  // namespace

bool has_counter_reading(const Source& source, const StoredRow& row) {
  return std::ranges::any_of(source.counters,
                             [&row](std::size_t field) { return counter_reading(row, field).has_value(); });
}

Status count_meter(const Query& query, std::size_t source, const Bucket& rows, const std::string& directory,
                   const ReplacementsOf& replacements_of, const TakeSteps& take) {
  MeterRows sorted(query, directory);
  TRY(sorted.sort(rows));
  return MeterCount(query, query.sources[source], replacements_of, take).run(sorted);
}

}  // namespace edgelog::streams
