#include "streams/ask/runs.h"

#include "streams/ask/in_order.h"
#include "streams/ask/meter_rows.h"
#include "streams/ask/progress_line.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t run_bytes_max = 256 << 10, meter_task_bytes = 256 << 10;

}  // namespace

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
  Skipped skipped;
  std::int64_t events = 0;
  std::uint64_t steps_in_doubt = 0;
};

RunMaker::RunMaker(const Query& query, Select& select, const Period& period, const std::string& directory)
    : query_(query), select_(select), period_(period) {
  query_.resident_share *= 4;  // The readings only pass through.
  for (std::size_t i = 0; i < query.sources.size(); ++i) readings_.emplace_back(query_, directory);
}

Status RunMaker::make(const TakeRun& take) {
  TRY(decode_all(take));
  for (std::size_t source = 0; source < readings_.size(); ++source) TRY(count_all(source, take));
  return Ok{};
}

// Any thread.
Result<RunMaker::Made> RunMaker::decode(EventStore::Slice slice) const {
  RowDecoder decoder(query_, select_, period_);
  Made made(query_.windows);
  std::string reading;
  const auto take = [&](const Event& event) -> Status {
    ++made.events;
    const bool has_counters = !query_.sources[event.source].counters.empty();
    if (!has_counters && are_typed_values(*event.value) && period_.scope(event.source).is_inside(event.time)) {
      decoder.put_typed(event, made.runs.begin_row(event.source, event.key, event.time));
      return Ok{};
    }
    const StoredRow* const row = decoder.decode(event);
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

Status RunMaker::count_all(std::size_t source, const TakeRun& take) {
  ProgressLine progress;
  std::int64_t counted = 0;
  InOrder<Made> tasks([&](Made& made) {
    steps_in_doubt_ += made.steps_in_doubt;
    counted += made.events;
    progress.show("Computed the consumption of", counted, static_cast<std::int64_t>(period_.records()));
    return made.runs.drain(take);
  });
  const auto count = [this, source](const std::vector<MeterRows>& meters) -> Result<Made> {
    Made made(query_.windows);
    const TakeRow add = [&](std::size_t, const Row& row) -> Status {
      ++made.events;
      made.runs.add(source, row);
      return Ok{};
    };
    TRY(pass_on_meters(query_, source, meters, add, made.steps_in_doubt));
    return made;
  };
  readings_[source].sort();
  for (KeyedRows::Groups rest = readings_[source].all(); !rest.empty();) {
    auto meters = load_meters(rest, meter_task_bytes, query_.memory);
    if (!meters) return meters.error();
    TRY(tasks.leave_room(query_.memory / 4 / working_bytes(*meters)));
    TRY(tasks.add([count, loaded = std::move(*meters)] { return count(loaded); }));
  }
  return tasks.finish();
}

}  // namespace edgelog::streams
