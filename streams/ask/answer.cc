#include "streams/ask/answer.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "streams/ask/partial_cells.h"
#include "streams/ask/progress_line.h"
#include "streams/ask/runs.h"
#include "streams/ask/topic_table.h"
#include "streams/query/tokens.h"

namespace edgelog::streams {
namespace {

// Has a pane for the period, and panes of the same length before and after it.
class PeriodCalendar : public Calendar {
 public:
  explicit PeriodCalendar(Range period) : from_(period.from), length_(period.to - period.from) {}
  std::int64_t number_at(Millis time) const override { return divide_down(time - from_, length_); }
  Millis start_of(std::int64_t number) const override { return from_ + number * length_; }

 private:
  Millis from_, length_;
};

std::string reason_in(const std::string& dead_letter) {
  Decoder decoder;
  const auto members = decoder.members(dead_letter);
  if (!members) return dead_letter;
  const auto reason = std::ranges::find(**members, "reason", &json::Field::name);
  return reason == (*members)->end() ? dead_letter : std::string(reason->value.text);
}

Status store_row(WindowStore& store, const Windows& windows, const StoredRow& row) {
  TRY(store.add(windows.pane_of(row.time()), row, !row.before_start));
  return store.relieve();
}

// For a store of rows that have the columns of consumption() already.
Query without_counters(Query query) {
  query.resident_share *= 2;
  for (Source& source : query.sources) {
    source.counters.clear();
    source.silence = 0;
  }
  return query;
}

}  // namespace

Status Answer::open(const std::string& window, bool spans_period) {
  select_.reset();
  auto query = TAKE(query_of(question_, period_.topics(), window));
  query_ = std::move(query);
  // A running query has to forget a silent meter. A question bridges any pause.
  for (Source& source : query_.sources)
    if (source.silence > 0) source.silence = end_of_time / 4;
  if (const Range range = period_.range(); spans_period)
    query_.windows = {range.to - range.from, range.to - range.from, std::make_shared<PeriodCalendar>(range)};
  return open_select_of_query();
}

Status Answer::open_select_of_query() {
  auto select = open_select(query_, directory_, stop_, {question_.table_copies.get()});
  if (select) {
    select_ = std::move(*select);
    select_->non_numbers().keep_quiet();
    return Ok{};
  }
  Error error = select.error();
  if (error.code == unknown_column) error.what += "; text needs 'single quotes'. " + period_.describe_fields();
  if (error.code == unknown_column || error.code == malformed_select) error.code = Code::invalid;
  return error;
}

// A plain filter needs no window, so its rows need not fit into memory.
Status Answer::prepare() {
  if (!question_.window.empty()) return open(question_.window, false);
  const std::vector<Token> tokens = tokens_of(question_.sql);
  if (period_.has_results() && std::ranges::count(tokens, "window_start_ms", &Token::text) > 0)
    return Error{Code::invalid,
                 "window_start_ms would be the start of the whole period in every row; the start of a result's own "
                 "window is time_ms"};
  const bool has_limit = std::ranges::any_of(tokens, [](const Token& each) { return each.is("limit"); });
  needs_window_ = has_limit || period_.has_results() || !period_.has_input() || !open("", false);
  if (!needs_window_ && (select_->takes_batches() || select_->uses_previous())) return Ok{};
  return open("1d", true);
}

Result<std::string> Answer::file_text() const {
  std::string window = question_.window;
  if (window.empty() && needs_window_) window = question_.period;
  if (window.empty() && needs_window_)
    return Error{Code::invalid, "--save: this SELECT needs a window to run continuously; add one, such as --window 1h"};
  for (std::size_t source = 0; source < query_.sources.size(); ++source)
    if (const std::string name = period_.survey(source).renamed_field(); !name.empty())
      return Error{Code::invalid,
                   fmt::format("--save: a query file has no column {}; select the other columns, or declare "
                               "the field {} there instead",
                               name, field_behind(name))};
  TRY(query_of(question_, period_.topics(), window));
  Question saved = question_;
  if (saved.zone.empty()) saved.zone = "UTC";  // Otherwise the service would choose one.
  return query_file_text(saved, period_.topics(), window);
}

std::vector<std::string> Answer::columns() const {
  std::vector<std::string> names;
  for (const ResultField& column : select_->columns()) names.push_back(column.name);
  if (!question_.window.empty() && std::ranges::count(names, "window_start_ms") == 0)
    names.insert(names.begin(), "window_start_ms");
  return names;
}

Status Answer::fill_tables() {
  for (std::size_t i = 0; i < query_.tables.size(); ++i)
    for (const auto& [topic, rows] : question_.joined_topics)
      if (query_.tables[i].topic == topic) TRY(rows->fill(select_->table(i)));
  return Ok{};
}

Status Answer::take_shortcuts() {
  const Error needs_events{Code::unsupported, "the answer needs single events"};
  bool folds = false;
  for (std::size_t i = 0; i < query_.sources.size(); ++i) {
    if (!period_.shortcut(i).fits(query_.sources[i])) return needs_events;
    folds |= period_.shortcut(i).folds();
  }
  ProgressLine progress;
  progress.say(fmt::format("{} {} events", folds ? "Summed up" : "Filtered", period_.records()));
  if (!folds) return Ok{};
  select_.reset();
  for (std::size_t i = 0; i < query_.sources.size(); ++i)
    if (period_.shortcut(i).folds()) add_partial_columns(query_.sources[i], period_.shortcut(i));
  if (!query_.windows || !open_select_of_query()) return needs_events;
  TRY(run_into(folded_.emplace()));
  // The note on such texts counts them.
  return select_->non_numbers().count() == 0 ? Status(Ok{}) : needs_events;
}

Status Answer::run_into(Bucket& held) {
  Scratch scratch(directory_, query_.scratch);
  take_result_ = [&](const Output& result) {
    pack_text(held.tail, result.key);
    pack_text(held.tail, result.value);
    return held.tail.size() < query_.resident_bytes_max() / 4 ? Status(Ok{}) : scratch.spill(held);
  };
  return run();
}

Result<std::uint64_t> Answer::print() {
  // Any row may show that a division drops a fraction, so none is printed before the last is known.
  std::optional<Bucket> unchecked;
  if (!folded_ && std::ranges::any_of(tokens_of(question_.sql), [](const Token& each) { return each.is("/"); }))
    TRY(run_into(unchecked.emplace()));
  if (select_->differences().dropped_fraction) return Error{Code::io, std::string(dropped_fraction_advice)};
  const std::optional<Bucket>& held = folded_ ? folded_ : unchecked;
  std::set<std::string> times{"time_ms", "window_start_ms", "window_end_ms"};
  for (const ResultField& column : select_->columns())
    if (column.milliseconds) times.insert(column.name);
  Printer printer(question_.format, columns(), std::move(times), query_.zone);
  take_result_ = [&](const Output& result) { return printer.print(result); };
  const auto print_held = [&, result = Output{}](std::string_view& rest) mutable {
    result.key = unpack_text(rest);
    result.value = unpack_text(rest);
    return printer.print(result);
  };
  TRY(held ? held->read(print_held) : run());
  TRY(printer.finish());
  return printer.rows();
}

Status Answer::run() {
  TRY(fill_tables());
  Evaluator evaluator(query_, *select_);
  if (!query_.windows) return run_records(evaluator);
  if (period_.has_results() || (select_->uses_previous() && !question_.window.empty())) return run_windows(evaluator);
  if (question_.window.empty() && (folded_ || query_.silence == 0)) {
    const Status ran = run_period(evaluator);
    return ran || folded_ || ran.error().code != Code::invalid ? ran : run_windows(evaluator);
  }
  return folded_ || query_.silence > 0 || period_.events().has_runs() ? run_windows_of_runs(evaluator)
                                                                      : run_windows(evaluator);
}

std::vector<std::string> Answer::notes() const {
  std::vector<std::string> all = select_->differences().sentences();
  for (const JoinedTopic& joined : question_.joined_topics)
    for (std::string& line : joined.rows->notes()) all.push_back(std::move(line));
  if (!select_->doubt().empty()) all.push_back(select_->doubt());
  if (steps_in_doubt_ > 0)
    all.push_back(
        fmt::format("consumption() may lack {} steps, such as a meter's first reading or its replacement, or has "
                    "counted a huge rise; WHERE "
                    "consumption_in_doubt(FIELD) finds them",
                    steps_in_doubt_));
  if (const std::size_t count = select_->non_numbers().count(); count > 0)
    all.push_back(fmt::format("texts that are no numbers count as NULL; the SELECT met {} of them", count));
  return all;
}

Status Answer::deliver(Outbox& outbox) {
  for (const Output& result : outbox.results) TRY(take_result_(result));
  for (const std::string& letter : outbox.dead_letters) skipped_.add(skipped_.count == 0 ? reason_in(letter) : "");
  select_->recycle(outbox.results);
  outbox.dead_letters.clear();
  return Ok{};
}

Status Answer::run_records(Evaluator& evaluator) {
  evaluator.use_batches();
  RowDecoder decoder(query_, *select_, period_);
  const auto take = [&](const Event& event) -> Status {
    if (const StoredRow* const stored = decoder.decode(event)) TRY(evaluator.run_record(event, stored->row));
    return deliver(evaluator.outbox());
  };
  TRY(period_.events().replay(take));
  TRY(evaluator.run_batch());
  skipped_.merge(decoder.skipped());
  return deliver(evaluator.outbox());
}

// The usual question needs no store of windows, which only serves to apply corrections and to search for bad records.
Status Answer::run_period(Evaluator& evaluator) {
  RunMaker runs(query_, *select_, period_, directory_);
  TRY(runs.make([this](const StoredRow& run) { return select_->rows(run.source).add(run.row); }));
  std::optional<ProgressLine> progress(std::in_place);
  progress->say("Running the SELECT");
  for (std::size_t source = 0; source < query_.sources.size(); ++source) select_->rows(source).sort();
  TRY(select_->run(period_.range().from, evaluator.outbox().results));
  progress.reset();
  skipped_ = runs.skipped();
  steps_in_doubt_ = runs.steps_in_doubt();
  return deliver(evaluator.outbox());
}

Status Answer::for_each_window(WindowStore& store, const std::function<Status(Millis window)>& run) const {
  // count(*) of an empty period is 0.
  if (question_.window.empty()) {
    store.run_empty_from(period_.range().from);
    return run(period_.range().from);
  }
  const auto first_from = [&](Millis time) {
    const auto empty = empty_windows_.lower_bound(time);
    return std::min(store.next_with_rows(time), empty == empty_windows_.end() ? end_of_time : *empty);
  };
  for (Millis window = first_from(no_time); window != end_of_time; window = first_from(query_.windows.next(window))) {
    store.run_empty_from(empty_windows_.contains(window) ? window : end_of_time);
    TRY(run(window));
    TRY(store.drop_before(query_.windows.next(window)));
  }
  return Ok{};
}

Status Answer::run_windows_of_runs(Evaluator& evaluator) {
  const Query stored = without_counters(query_);
  WindowStore store(stored, directory_);
  {
    RunMaker runs(query_, *select_, period_, directory_);
    TRY(runs.make([&](const StoredRow& run) { return store_row(store, query_.windows, run); }));
    skipped_ = runs.skipped();
    steps_in_doubt_ = runs.steps_in_doubt();
  }
  return for_each_window(store, [&](Millis window) -> Status {
    TRY(run_window_of_runs(evaluator, stored, store, window));
    return deliver(evaluator.outbox());
  });
}

// If the SELECT fails on some row, the evaluator leaves out its whole run. So such a window runs again, row by row.
Status Answer::run_window_of_runs(Evaluator& evaluator, const Query& stored, WindowStore& runs, Millis window) {
  Outbox& outbox = evaluator.outbox();
  Status ran = evaluator.run_window(runs, window);
  if (ran ? outbox.dead_letters.empty() : ran.error().code != Code::invalid) return ran;
  if (folded_) return Error{Code::unsupported, "the SELECT fails on a partial row"};
  outbox.results.clear();
  outbox.dead_letters.clear();
  WindowStore rows(stored, directory_);
  rows.run_empty_from(runs.empty_from());
  const TakeRow split = [&](std::size_t source, const Row& run) {
    const std::size_t cells = 1 + query_.sources[source].fields.size() + select_->event_columns(source).size();
    return split_run({source, run}, cells, [&](const StoredRow& row) { return store_row(rows, query_.windows, row); });
  };
  TRY(runs.read(window, end_of_time, split));
  return evaluator.run_window(rows, window);
}

Status Answer::run_windows(Evaluator& evaluator) {
  WindowStore store(query_, directory_);
  if (question_.from) TRY(store.drop_before(query_.windows.first_containing(*question_.from)));
  RowDecoder decoder(query_, *select_, period_);
  const auto take = [&](const Event& event) -> Status {
    const StoredRow* const row = decode_at_booked_time(decoder, query_.sources[event.source], event);
    return row == nullptr ? Ok{} : store_row(store, query_.windows, *row);
  };
  TRY(period_.events().replay(take));
  skipped_ = decoder.skipped();
  return for_each_window(store, [&](Millis window) -> Status {
    TRY(evaluator.run_window(store, window));
    steps_in_doubt_ = store.steps_in_doubt();
    return deliver(evaluator.outbox());
  });
}

}  // namespace edgelog::streams
