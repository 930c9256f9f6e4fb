#include "streams/ask/answer.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "streams/ask/in_order.h"
#include "streams/ask/progress_line.h"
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

}  // namespace

Status Answer::open(const std::string& window, bool spans_period) {
  select_.reset();
  auto query = query_of(question_, period_.topics(), window);
  if (!query) return query.error();
  query_ = std::move(*query);
  if (const Range range = period_.range(); spans_period)
    query_.windows = {range.to - range.from, range.to - range.from, std::make_shared<PeriodCalendar>(range)};
  auto select = open_select(query_, directory_, stop_);
  if (select) {
    select_ = std::move(*select);
    select_->non_numbers().keep_quiet();
    return Ok{};
  }
  Error error = select.error();
  if (error.code == unknown_column)
    error.what += "; text needs 'single quotes'. " + period_.describe_fields() +
                  fmt::format("; each topic also has {}", event_column_names);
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
  needs_window_ = has_limit || period_.has_results() || !open("", false);
  if (!needs_window_ && (select_->takes_batches() || select_->uses_previous())) return Ok{};
  return open("1d", true);
}

Result<std::string> Answer::file_text() const {
  std::string window = question_.window;
  if (window.empty() && needs_window_) window = question_.period;
  if (window.empty() && needs_window_)
    return Error{Code::invalid, "--save: this SELECT needs a window to run continuously; add one, such as --window 1h"};
  TRY(query_of(question_, period_.topics(), window));
  return query_file_text(question_, period_.topics(), window);
}

std::vector<std::string> Answer::columns() const {
  std::vector<std::string> names;
  for (const ResultField& column : select_->columns()) names.push_back(column.name);
  if (!question_.window.empty() && std::ranges::count(names, "window_start_ms") == 0)
    names.insert(names.begin(), "window_start_ms");
  return names;
}

Result<std::uint64_t> Answer::print() {
  Evaluator evaluator(query_, *select_);
  std::set<std::string> times{"time_ms", "window_start_ms", "window_end_ms"};
  for (const ResultField& column : select_->columns())
    if (column.milliseconds) times.insert(column.name);
  Printer printer(question_.format, columns(), std::move(times), query_.zone);
  const bool is_plain = query_.windows && question_.window.empty() && !period_.has_results() && query_.silence == 0;
  Status status = is_plain ? run_period(evaluator, printer) : Ok{};
  if (!is_plain || (!status && status.error().code == Code::invalid))
    status = query_.windows ? run_windows(evaluator, printer) : run_records(evaluator, printer);
  TRY(status);
  TRY(printer.finish());
  return printer.rows();
}

std::vector<std::string> Answer::notes() const {
  std::vector<std::string> all = select_->differences().sentences();
  if (!select_->doubt().empty()) all.push_back(select_->doubt());
  if (steps_in_doubt_ > 0)
    all.push_back(
        fmt::format("consumption() may lack {} steps, such as a meter's first reading or its replacement; WHERE "
                    "consumption_in_doubt(FIELD) finds them",
                    steps_in_doubt_));
  if (const std::size_t count = select_->non_numbers().count(); count > 0)
    all.push_back(fmt::format("texts that are no numbers count as NULL; the SELECT met {} of them", count));
  return all;
}

Status Answer::deliver(Outbox& outbox, Printer& printer) {
  for (const Output& result : outbox.results) TRY(printer.print(result));
  for (const std::string& letter : outbox.dead_letters) skipped_.add(skipped_.count == 0 ? reason_in(letter) : "");
  select_->recycle(outbox.results);
  outbox.dead_letters.clear();
  return Ok{};
}

Status Answer::run_records(Evaluator& evaluator, Printer& printer) {
  evaluator.use_batches();
  const auto take = [&](const Event& event) -> Status {
    const auto stored = evaluator.decode(event, event.source);
    if (stored)
      TRY(evaluator.run_record(event, stored->row));
    else
      skipped_.add(stored.error().what);
    return deliver(evaluator.outbox(), printer);
  };
  TRY(period_.events().replay(take));
  TRY(evaluator.run_batch());
  return deliver(evaluator.outbox(), printer);
}

struct Answer::Decoded {
  std::string rows;
  Skipped skipped;
};

// Any thread. Decoding only asks the SELECT for its columns.
Result<Answer::Decoded> Answer::decode(EventStore::Slice slice) const {
  Evaluator evaluator(query_, *select_);
  Decoded decoded;
  const auto take = [&](const Event& event) -> Status {
    const auto stored = evaluator.decode(event, event.source);
    stored ? stored->pack_into(decoded.rows) : decoded.skipped.add(stored.error().what);
    return Ok{};
  };
  TRY(period_.events().replay(slice, take));
  return decoded;
}

// The usual question needs no store of windows, which only serves to apply corrections and to search for bad records.
Status Answer::run_period(Evaluator& evaluator, Printer& printer) {
  Skipped undecoded;
  std::optional<ProgressLine> progress(std::in_place);
  std::int64_t grouped = 0;
  InOrder<Decoded> slices([&](const Decoded& decoded) -> Status {
    undecoded.merge(decoded.skipped);
    for (std::string_view rest = decoded.rows; !rest.empty(); ++grouped) {
      const StoredRow stored = StoredRow::unpack_from(rest);
      TRY(select_->rows(stored.source).add(stored.row));
    }
    progress->show("Grouped", grouped, static_cast<std::int64_t>(period_.records()));
    return Ok{};
  });
  for (const EventStore::Slice slice : period_.events().slices())
    TRY(slices.add([this, slice] { return decode(slice); }));
  TRY(slices.finish());
  progress->say("Running the SELECT");
  for (std::size_t source = 0; source < query_.sources.size(); ++source) select_->rows(source).sort();
  TRY(select_->run(period_.range().from, evaluator.outbox().results));
  progress.reset();
  skipped_ = undecoded;
  return deliver(evaluator.outbox(), printer);
}

Status Answer::run_windows(Evaluator& evaluator, Printer& printer) {
  const Windows& windows = query_.windows;
  WindowStore store(query_, directory_);
  if (question_.from) TRY(store.drop_before(windows.first_containing(*question_.from)));
  const auto take = [&](const Event& event) -> Status {
    const bool is_inside = event.time >= question_.from.value_or(no_time);
    if (!is_inside && query_.sources[event.source].counters.empty()) return Ok{};
    const auto stored = evaluator.decode(event, event.source);
    if (stored)
      TRY(store.add(windows.pane_of(event.time), *stored, is_inside));
    else if (is_inside)
      skipped_.add(stored.error().what);
    return store.relieve();
  };
  TRY(period_.events().replay(take));
  // count(*) of an empty period is 0.
  if (question_.window.empty()) {
    store.run_empty_from(period_.range().from);
    TRY(evaluator.run_window(store, period_.range().from));
    steps_in_doubt_ = store.steps_in_doubt();
    return deliver(evaluator.outbox(), printer);
  }
  for (Millis window = store.next_with_rows(no_time); window != end_of_time;
       window = store.next_with_rows(windows.next(window))) {
    TRY(evaluator.run_window(store, window));
    steps_in_doubt_ = store.steps_in_doubt();
    TRY(deliver(evaluator.outbox(), printer));
    TRY(store.drop_before(windows.next(window)));
  }
  return Ok{};
}

}  // namespace edgelog::streams
