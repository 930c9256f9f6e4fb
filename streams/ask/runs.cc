#include "streams/ask/runs.h"

#include "common/meter/intervals.h"
#include "ops/kafka/replacements.h"
#include "streams/ask/in_order.h"
#include "streams/ask/meter_steps.h"
#include "streams/ask/partial_cells.h"
#include "streams/ask/progress_line.h"
#include "streams/engine/counter_columns.h"
#include "streams/query/function_table.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t run_bytes_max = 256 << 10, meter_task_bytes = 256 << 10;
constexpr std::size_t working_bytes_per_byte = 5;  // of a meter's packed rows
constexpr std::int64_t drained_rows = 8'192;

// Finds the numbers of a fold in a meter's rows and steps.
class MeterNumbers {
 public:
  MeterNumbers(const Shortcut& fold, const Source& source) : declared_(source.declared.size()) {
    for (const Shortcut::Number& number : fold.numbers) {
      const auto field =
          std::ranges::find(source.fields, number.field.empty() ? number.column : number.field, &Field::name);
      fields_.push_back(static_cast<std::size_t>(field - source.fields.begin()));
    }
  }

  const double* in(const StoredRow& row, std::span<const meter::Step> steps) {
    values_.clear();
    for (const std::size_t field : fields_)
      values_.push_back(
          (field < declared_ ? counter_reading(row, field) : steps[(field - declared_) / 2].used).value_or(no_number));
    return values_.data();
  }

 private:
  std::size_t declared_;
  std::vector<std::size_t> fields_;  // Each counter has two after the declared ones.
  std::vector<double> values_;
};

// A window function, and min() or max() of several arguments, keep the rows apart.
bool is_aggregate_call(std::span<const Token> tokens) {
  if (!tokens[0].is_name || !has_trait(tokens[0], Trait::aggregates) || !tokens[1].is("(")) return false;
  int depth = 0;
  for (std::size_t i = 1; i + 1 < tokens.size(); ++i) {
    depth += static_cast<int>(tokens[i].is("(")) - static_cast<int>(tokens[i].is(")"));
    if (depth == 1 && tokens[i].is(",") && has_trait(tokens[0], Trait::extreme)) return false;
    if (depth == 0) return !tokens[i + 1].is("over");
  }
  return false;
}

bool groups_rows(const Query& query) {
  const std::vector<Token> tokens = tokens_of(query.sql);
  for (std::size_t i = 0; i + 1 < tokens.size(); ++i)
    if (tokens[i].is("group") || is_aggregate_call(std::span(tokens).subspan(i))) return true;
  return false;
}

}  // namespace

const StoredRow* decode_at_booked_time(RowDecoder& decoder, const Source& source, const Event& event) {
  if (source.counters.empty() || event.revision || event.time == 0 || meter::booked_at(event.time) == event.time)
    return decoder.decode(event);
  Event booked = event;
  booked.move_to_booked_time();
  const StoredRow* const row = decoder.decode(booked);
  return row == nullptr || has_counter_reading(source, *row) ? row : decoder.decode(event);
}

void RunPacker::add(std::size_t source, const Row& row) {
  begin_row(source, row.key, windows_ ? StoredRow{source, row}.time() : 0).put_bytes(row.cells);
}

ByteWriter& RunPacker::begin_row(std::size_t source, std::string_view key, Millis time) {
  const bool leaves_pane = windows_ && (time < pane_.from || time >= pane_.to);
  if (leaves_pane) pane_ = {windows_.pane_of(time), windows_.next(time)};
  if (start_ && !leaves_pane && source == source_ && key == key_ && packed_.size() - *start_ < run_bytes_max)
    return packed_;
  end_run();
  source_ = source;
  key_ = key;
  packed_.put(source);
  packed_.put_text(key);
  start_ = packed_.begin_text();
  return packed_;
}

void RunPacker::end_run() {
  if (start_) packed_.end_text(*start_);
  start_.reset();
}

Status RunPacker::drain(const TakeRun& take) {
  end_run();
  const ByteWriter packed = std::exchange(packed_, {});
  for (std::string_view rest = packed.view(); !rest.empty();) {
    const StoredRow run{unpack<std::size_t>(rest), {0, 0, unpack_text(rest), unpack_text(rest)}};
    TRY(take(run));
  }
  return Ok{};
}

Status split_run(const StoredRow& run, std::size_t cells_per_row, const TakeRun& take) {
  StoredRow single = run;
  for (std::string_view rest = run.row.cells; !rest.empty();) {
    single.row.cells = rest;
    for (std::size_t i = 0; i < cells_per_row; ++i) take_cell(rest);
    single.row.cells.remove_suffix(rest.size());
    TRY(take(single));
  }
  return Ok{};
}

struct RunMaker::Made {
  explicit Made(const Windows& windows) : runs(windows) {}

  RunPacker runs, readings;
  std::optional<Partials> partials;  // of meters
  Skipped skipped;
  std::int64_t events = 0;
  std::uint64_t steps_in_doubt = 0;
};

RunMaker::RunMaker(const Query& query, Select& select, const Period& period, const std::string& directory)
    : query_(query), select_(select), period_(period), directory_(directory) {
  query_.resident_share *= 4;  // The readings only pass through.
  for (std::size_t i = 0; i < query.sources.size(); ++i) readings_.emplace_back(query_, directory);
}

Status RunMaker::make(const TakeRun& take) {
  TRY(decode_all(take));
  for (std::size_t source = 0; source < readings_.size(); ++source) {
    TRY(count_all(source, take));
    if (period_.shortcut(source).folds()) TRY(period_.partials(source).read(partials_to(source, take)));
  }
  return Ok{};
}

TakePartial RunMaker::partials_to(std::size_t source, const TakeRun& take) const {
  return
      [&take, cells = PartialCells(period_.shortcut(source), query_, select_, source)](const Partial& partial) mutable {
        const auto row = cells.row_of(partial);
        return row ? take(*row) : Status(row.error());
      };
}

// Any thread.
Result<RunMaker::Made> RunMaker::decode(EventStore::Slice slice) const {
  RowDecoder decoder(query_, select_, period_);
  Made made(query_.windows);
  std::string reading;
  const bool is_grouped = groups_rows(query_);
  const auto take = [&](const Event& event) -> Status {
    ++made.events;
    const bool has_counters = !query_.sources[event.source].counters.empty();
    if (!has_counters && are_typed_values(*event.value) && period_.scope(event.source).is_inside(event.time)) {
      decoder.put_typed(event, made.runs.begin_row(event.source, event.key, event.time));
      return Ok{};
    }
    const StoredRow* const row =
        is_grouped ? decode_at_booked_time(decoder, query_.sources[event.source], event) : decoder.decode(event);
    if (row == nullptr) return Ok{};
    if (!has_counters)
      made.runs.add(event.source, row->row);
    else
      made.readings.add(event.source, {0, 0, event.key, pack_meter_row(*row, reading)});
    return Ok{};
  };
  TRY(period_.events().replay(slice, take));
  made.skipped = decoder.skipped();
  return made;
}

Status RunMaker::decode_all(const TakeRun& take) {
  ProgressLine progress;
  std::int64_t grouped = 0;
  const TakeRun keep = [this](const StoredRow& run) { return readings_[run.source].add(run.row); };
  InOrder<Made> slices([&](Made& made) -> Status {
    skipped_.merge(made.skipped);
    grouped += made.events;
    progress.show("Grouped", grouped, std::max(grouped, static_cast<std::int64_t>(period_.records())));
    TRY(made.readings.drain(keep));
    return made.runs.drain(take);
  });
  for (const EventStore::Slice slice : period_.events().slices())
    TRY(slices.add([this, slice] { return decode(slice); }));
  return slices.finish();
}

// Any thread.
Status RunMaker::count(std::size_t source, const KeyedRows::Group& meter, Made& made,
                       const std::function<Status()>& after_row) const {
  const Shortcut& shortcut = period_.shortcut(source);
  if (shortcut.folds() && !made.partials) made.partials.emplace(shortcut);
  MeterNumbers numbers(shortcut, query_.sources[source]);
  std::string all_cells;
  std::optional<std::size_t> place;
  const ReplacementsOf replacements_of = [&](const std::string& field) {
    const auto& all = period_.question().replacements;
    return all ? all->of({std::string(meter.key), query_.sources[source].topic, field})
               : std::span<const meter::Replacement>();
  };
  return count_meter(query_, source, meter.cells, directory_, replacements_of,
                     [&](std::string_view cells, std::span<const meter::Step> steps) {
                       ++made.events;
                       made.steps_in_doubt +=
                           static_cast<std::uint64_t>(std::ranges::count_if(steps, &meter::Step::in_doubt));
                       if (const StoredRow row{source, {0, 0, meter.key, cells}}; made.partials) {
                         if (!place || made.events == 1)
                           place = made.partials->place_of(meter.key);  // A drain ends it.
                         made.partials->add(*place, row.time(), numbers.in(row, steps));
                       } else {
                         all_cells = cells;
                         for (const meter::Step& step : steps) add_step_cells(all_cells, step);
                         made.runs.add(source, {0, 0, meter.key, all_cells});
                       }
                       return after_row();
                     });
}

// Small meters go to other threads. The rows of a large one cannot wait there, so this thread counts it.
Status RunMaker::count_all(std::size_t source, const TakeRun& take) {
  ProgressLine progress;
  std::int64_t counted = 0;
  const TakePartial take_partial = partials_to(source, take);
  const std::function<Status(Made&)> drain = [&](Made& made) {
    steps_in_doubt_ += std::exchange(made.steps_in_doubt, 0);
    counted += std::exchange(made.events, 0);
    progress.show("Computed the consumption of", counted, static_cast<std::int64_t>(period_.records()));
    return made.partials ? made.partials->drain(take_partial) : made.runs.drain(take);
  };
  InOrder<Made> tasks(drain);
  const auto count_small = [this, source](KeyedRows::Groups meters) -> Result<Made> {
    Made made(query_.windows);
    for (const KeyedRows::Group* meter : meters) TRY(count(source, *meter, made, []() -> Status { return Ok{}; }));
    return made;
  };
  const auto is_large = [&](const KeyedRows::Group* meter) { return meter->cells.bytes() > meter_slice_bytes(query_); };
  readings_[source].sort();
  for (KeyedRows::Groups rest = readings_[source].all(); !rest.empty();) {
    std::size_t meters = 0, bytes = 0;
    while (meters < rest.size() && bytes < meter_task_bytes && !is_large(rest[meters]))
      bytes += rest[meters++]->cells.bytes();
    if (meters > 0) {
      TRY(tasks.leave_room(query_.memory / 4 / (1 + bytes * working_bytes_per_byte)));
      TRY(tasks.add([count_small, small = rest.first(meters)] { return count_small(small); }));
    } else {
      TRY(tasks.finish());
      Made made(query_.windows);
      TRY(count(source, *rest[meters++], made,
                [&] { return made.events < drained_rows ? Status(Ok{}) : drain(made); }));
      TRY(drain(made));
    }
    rest = rest.subspan(meters);
  }
  return tasks.finish();
}

}  // namespace edgelog::streams
