#include "streams/engine/evaluator.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
#include "streams/engine/late_sites.h"
#include "streams/query/site_clocks.h"

namespace edgelog::streams {
namespace {

// A window in the far future would stay open, and every restart would read the log from its first record.
constexpr Millis future_max = 24 * 3'600'000;

bool has_column(Select& select, std::string_view name) {
  const std::vector<std::string>& columns = select.previous().fields;
  return std::ranges::find(columns, name) != columns.end();
}

// A topic may mix several kinds of records. The field of `by` is in all of them, so it counts only if it is alone.
bool has_no_field(const Decoder& decoder, const Source& view) {
  for (std::size_t i = 0; i < view.declared.size(); ++i)
    if ((view.by != i || view.declared.size() == 1) && decoder.has_member(view.declared[i].name)) return false;
  return !view.declared.empty();
}

void mark_as_corrections(std::vector<Output>& results, std::size_t first) {
  for (std::size_t i = first; i < results.size(); ++i) results[i].corrects = true;
}

}  // namespace

bool is_early(const Query& query, const Output& result) {
  return query.early > 0 && result.value.ends_with(early_ending);
}

bool would_raise_alarm(const Output& result) {
  const auto has_member = [&](std::string_view member) {
    return result.value.find(std::string(member) + ',') != std::string::npos ||
           result.value.ends_with(std::string(member) + '}');
  };
  return !is_retraction(result.value) &&
         std::ranges::none_of(std::array{R"("alarm":0)", R"("alarm":false)", R"("alarm":null)"}, has_member);
}

Result<std::unique_ptr<Select>> open_select(const Query& query, const std::string& directory,
                                            const std::atomic<bool>& stop, SelectOptions options) {
  auto select = Select::open(query, directory, stop, options);
  if (!select) return select;
  const bool has_views = std::ranges::any_of(query.sources, &Source::around);
  if ((*select)->uses_previous() && (has_views || query.session || query.early > 0))
    return query.sql_error(Code::invalid,
                           "previous() computes each window only once, so it cannot have `around`, `session` or "
                           "`early`; a view with `last` and lag() gives the value before a window");
  if ((*select)->uses_previous() && query.silence > 0)
    return query.sql_error(Code::invalid,
                           "previous() computes each window only once, so a late reading would make consumption() "
                           "count twice; use a long window with `early`");
  if (query.early > 0 && has_column(**select, "final"))
    return query.sql_error(Code::invalid, "with `early`, each result gets a member named final; rename that column");
  return select;
}

// Without windows, each record is computed alone. Sessions are cut at one midnight for all sites.
bool keeps_to_sites(const Query& query, const Select& select) {
  if (select.uses_previous() || (query.session && query.has_days())) return false;
  return !query.windows || select.locality() != Locality::fleet;
}

std::string Evaluator::time_fault(const Event& event, Millis now) const {
  if (event.time_fault != nullptr)
    return "field " + query_.sources[event.source].time.name + ", which gives the event time, " + event.time_fault;
  if (!query_.windows) return {};
  if (event.timestamp < 0) return "the record has no timestamp";
  if (event.time < 0) return "the record's time is before 1970; check the clock of its device";
  if (event.time > now + future_max)
    return "the record's time is more than a day ahead; check the clocks of its producer and of this machine";
  return {};
}

Result<StoredRow> Evaluator::decode(const Event& event, std::size_t index) {
  const Source& source = query_.sources[index];
  const bool tombstone = !event.value;
  if (tombstone && (source.last == 0 || source.by))
    return Error{Code::invalid, "not a JSON object: the record has no value"};
  const Revision revision = (query_.windows && !source.sees_corrections) || relays(event) ? event.revision : Revision{};
  if (revision && source.by)
    return Error{Code::invalid,
                 "`by` cannot follow another query's corrections; let that query write the field as its key"};
  if (query_.sites) {
    const SiteClocks::Clock* const clock = query_.sites->of(event.key);
    if (clock == nullptr) return Error{Code::invalid, query_.sites->why_without_zone()};
    query_.sites->turn_to(*clock);
  }
  cells_.clear();
  add_cell(cells_, event.time);
  if (!revision.retracted && !tombstone) {
    const Status decoded = decoder_.decode(*event.value, source.declared, cells_);
    if (!decoded && event.revision.retracted && !query_.windows)
      return Error{Code::invalid, "another query has retracted a result, which has no fields; declare them with ?"};
    TRY(decoded);
    for (const EventColumn column : select_.event_columns(index))
      add_event_cell(cells_, column, {event.key, event.event_time, event.arrival_time, event.time_uncertain},
                     query_.zone);
  }
  const bool unrelated = source.last > 0 && !revision && !tombstone && has_no_field(decoder_, source);
  return StoredRow{index, {event.partition, event.offset, event.key, cells_}, revision, tombstone, unrelated};
}

void Evaluator::reject(const Event& event, const std::string& reason) {
  rejections_.rejected(reason);
  // A dead letter about a query's dead letter would be read and rejected in turn, without end.
  if (query_.sources[event.source].topic == dead_letter_topic &&
      (event.key == query_.name || event.value.value_or("").starts_with(R"({"query":)")))
    return;
  outbox_.dead_letters.push_back(dead_letter_json(query_, {reason, query_.sources[event.source].topic, event.partition,
                                                           event.offset, event.key, event.value.value_or("")}));
}

Status Evaluator::remember_from(std::size_t first_result) {
  if (!uses_previous()) return Ok{};
  for (std::size_t i = first_result; i < outbox_.results.size(); ++i)
    TRY(select_.previous().remember(outbox_.results[i]));
  return Ok{};
}

Status Evaluator::run_relayed(const Event& event, const Row& row) {
  TRY(run_batch());
  const std::size_t first = outbox_.results.size();
  if (!event.revision.retracted) TRY(run_alone(event, row));
  relay_.pass_on(event, outbox_.results, first);
  return Ok{};
}

Status Evaluator::run_record(const Event& event, const Row& row) {
  if (relays(event)) return run_relayed(event, row);
  if (batches_ && !event.corrects && select_.takes_batches() && batch_.add(event, row)) {
    if (batch_.rows().size() == 1) rejections_before_batch_ = rejections_;
    rejections_.accepted();
    return Ok{};
  }
  TRY(run_batch());
  return run_alone(event, row);
}

Status Evaluator::run_batch() {
  const std::vector<Row>& rows = batch_.rows();
  if (rows.empty()) return Ok{};
  if (!select_.run_records(batch_.source(), rows, outbox_.results)) {
    rejections_ = rejections_before_batch_;
    for (std::size_t i = 0; i < rows.size(); ++i) TRY(run_alone(batch_.event(i), rows[i]));
  }
  batch_.clear();
  return Ok{};
}

Status Evaluator::run_alone(const Event& event, const Row& row) {
  const std::size_t first = outbox_.results.size();
  Status status = select_.run_records(event.source, {&row, 1}, outbox_.results);
  if (status) {
    rejections_.accepted();
    if (event.corrects) mark_as_corrections(outbox_.results, first);
    return remember_from(first);
  }
  if (status.error().code != Code::invalid) return status;
  reject(event, status.error().what);
  return Ok{};
}

Status Evaluator::run_window(WindowStore& store, Millis window) { return write_window(store, window, end_of_time); }

// A retraction may take a window's last record away, and with it what views and tables gave other sites.
std::string_view Evaluator::site_changed_by(const Event& event) const {
  if (locality() == Locality::fleet || (event.revision.retracted && locality() != Locality::site_plainly)) return {};
  return site_of_record(event.key);
}

bool Evaluator::may_start_window(WindowStore& store, Millis window) const {
  return locality() != Locality::site_plainly && !store.written().has(window);
}

Status Evaluator::keep_alarms_of(WindowStore& store, Millis window, Millis known_until, std::size_t first) {
  const auto is_news = [](const Output& result) { return !result.again && would_raise_alarm(result); };
  if (std::ranges::none_of(std::span(outbox_.results).subspan(first), is_news)) return Ok{};
  const std::size_t dead_letters = outbox_.dead_letters.size();
  const Rejections rejections = rejections_;
  auto results = TAKE(results_of(store, window, known_until));
  outbox_.dead_letters.resize(dead_letters);
  rejections_ = rejections;
  std::set<std::string> keys;
  for (Output& result : results)
    if (would_raise_alarm(result)) keys.insert(std::move(result.key));
  for (Output& result : std::span(outbox_.results).subspan(first))
    result.again |= would_raise_alarm(result) && !keys.contains(result.key);
  return Ok{};
}

Status Evaluator::correct_window(WindowStore& store, Millis window, const KeyFilter& only) {
  const std::size_t first = outbox_.results.size();
  TRY(write_window(store, window, end_of_time, only));
  mark_as_corrections(outbox_.results, first);
  return Ok{};
}

Status Evaluator::run_early(WindowStore& store, Millis window, Millis known_until) {
  const std::size_t dead_letters = outbox_.dead_letters.size();
  const Rejections rejections = rejections_;
  TRY(write_window(store, window, known_until));
  outbox_.dead_letters.resize(dead_letters);
  rejections_ = rejections;
  return Ok{};
}

void Evaluator::add_window_members(std::vector<Output>& results, Millis window, bool closed) const {
  const Windows& windows = query_.local_windows();
  if (windows.calendar && !has_column(select_, "window_end_ms")) {
    const std::string end = R"(,"window_end_ms":)" + std::to_string(windows.end_of(window));
    for (Output& result : results) result.value.insert(result.value.find_first_of(",}"), end);
  }
  if (query_.early == 0) return;
  for (Output& result : results) result.value.replace(result.value.size() - 1, 1, closed ? final_ending : early_ending);
}

// A table can give a site a result although none of its records was among the rows.
bool Evaluator::belongs_to_zone(const Output& result) {
  if (result.key.empty()) return true;
  const SiteClocks::Clock* const clock = query_.sites->of(result.key);
  if (clock == nullptr && &query_.sites->current() == &query_.sites->all().front())
    reject({.partition = -1, .offset = -1, .key = result.key, .value = result.value}, query_.sites->why_without_zone());
  return clock == &query_.sites->current();
}

Result<std::vector<Output>> Evaluator::results_of(WindowStore& store, Millis window, Millis known_until) {
  if (!query_.has_several_zones()) return results_in_zone(store, window, known_until);
  std::vector<Output> all;
  for (const SiteClocks::Clock& clock : query_.sites->all()) {
    if (clock.windows.pane_of(window) != window) continue;
    query_.sites->turn_to(clock);
    auto results = TAKE(results_in_zone(store, window, known_until));
    for (Output& result : results)
      if (belongs_to_zone(result)) all.push_back(std::move(result));
  }
  return all;
}

Result<std::vector<Output>> Evaluator::results_in_zone(WindowStore& store, Millis window, Millis known_until) {
  if (show_tables_) TRY(show_tables_(window));
  std::vector<Output> results;
  const auto run = [&](const BadRows::Rows& rows) { return run_rows(rows, store, window, results); };
  const BadRows::Rows all = [&](const BadRows::Take& take) {
    return store.read(window, known_until, take, replacements_);
  };
  BadRows bad({all, run,
               [&](std::size_t source, const Row& row, const std::string& reason) {
                 reject({.source = source, .partition = row.partition, .offset = row.offset, .key = row.key}, reason);
               },
               results});
  for (Status status = run(all); !status; status = run([&](const BadRows::Take& take) { return bad.good_rows(take); }))
    TRY(bad.find_more(status.error()));
  std::erase_if(results, [&](const Output& result) {
    if (result.key.size() + result.value.size() <= result_bytes_max) return false;
    reject({.partition = -1, .offset = -1, .key = result.key, .value = result.value}, select_.too_large(result).what);
    return true;
  });
  add_window_members(results, window, known_until == end_of_time);
  return results;
}

Status Evaluator::write_window(WindowStore& store, Millis window, Millis known_until, const KeyFilter& only) {
  auto results = TAKE(results_of(store, window, known_until));
  auto changes = TAKE(store.written().revise(window, std::move(results), only));
  const std::size_t first = outbox_.results.size();
  std::move(changes.begin(), changes.end(), std::back_inserter(outbox_.results));
  return remember_from(first);
}

Status Evaluator::run_rows(const BadRows::Rows& rows, const WindowStore& store, Millis window,
                           std::vector<Output>& results) {
  const Millis end = query_.local_windows().end_of(window);
  SiteClocks* const sites = query_.has_several_zones() ? query_.sites.get() : nullptr;
  bool has_own_rows = false;
  results.clear();
  TRY(rows([&](std::size_t source, const Row& row) -> Status {
    if (!has_own_rows) {
      const Millis time = StoredRow{source, row}.time();
      has_own_rows = !query_.sources[source].around || (time >= window && time < end);
    }
    if (sites != nullptr && sites->of(row.key) != &sites->current()) return Ok{};
    return select_.rows(source).add(row);
  }));
  // All its rows may be retracted, or belong to sessions that go on.
  if (!has_own_rows && window < store.empty_from()) {
    for (std::size_t source = 0; source < query_.sources.size(); ++source) select_.rows(source).clear();
    return Ok{};
  }
  for (std::size_t source = 0; source < query_.sources.size(); ++source) select_.rows(source).sort();
  return select_.run(window, results);
}

}  // namespace edgelog::streams
