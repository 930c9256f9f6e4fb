#include "streams/trial/trial.h"

#include <fmt/format.h>

#include <cstdio>

#include "common/io/loop.h"

namespace edgelog::streams {
namespace {

constexpr std::size_t dead_letters_shown = 100;
constexpr Millis seconds_of_2001 = 1'000'000'000;
constexpr std::uint64_t progress_records = 1'000'000;

}  // namespace

Trial::Trial(const Query& query, Select& select, const std::string& directory, TakeResult take_result)
    : query_(query),
      select_(select),
      evaluator_(query, select),
      directory_(directory),
      take_result_(std::move(take_result)),
      topics_(query.topics().size()),
      now_(io::wall_now().value()),
      start_(query.start) {
  if (!query.windows && select.uses_previous()) recording_.emplace(query, directory);
  evaluator_.relay().begin_recall(no_time);
}

Status Trial::take(const LineRecord& record) {
  if (record.topic.empty() && topics_ > 1)
    return Error{Code::invalid,
                 fmt::format(R"(record {}: the query reads several topics; add "topic" to each line)", record.offset)};
  bool used = false;
  for (std::size_t i = 0; i < query_.tables.size(); ++i) {
    if (record.topic.empty() || query_.tables[i].topic != record.topic) continue;
    TRY(take_table_row(i, record));
    used = true;
  }
  for (std::size_t i = 0; i < query_.sources.size(); ++i) {
    if (!record.topic.empty() && query_.sources[i].topic != record.topic) continue;
    Event event{i, record.partition, record.offset, record.timestamp, record.timestamp, record.key, record.value};
    event.use_time_headers(record.imported ? TimeSource::event : query_.time_source,
                           {record.clock, record.device_time, record.taken}, record.uncertain);
    if (record.imported) return take(event);
    event.use_result_headers(query_, {.task = record.task, .row = record.row, .source = record.source});
    event.use_time_field(query_);
    return take(event);
  }
  foreign_ += !used;
  return Ok{};
}

Status Trial::take_table_row(std::size_t table, const LineRecord& record) {
  fed_tables_.insert(table);
  Status status = select_.table(table).apply(record.key, record.value);
  if (status || status.error().code != Code::invalid) return status;
  fmt::print(stderr, "{}: offset {}: {}; row left out\n", query_.tables[table].place, record.offset,
             status.error().what);
  return Ok{};
}

Status Trial::take(const Event& event) {
  Event booked = event;
  booked.book_reading(query_);
  return recording_ ? recording_->add(booked) : evaluate(booked);
}

Status Trial::evaluate(const Event& event) {
  seconds_ += event.time >= seconds_of_2001 && event.time < 4 * seconds_of_2001;
  const bool started = event.time < 0 || event.time >= start_;
  early_ += event.time >= 0 && event.time < query_.start;
  if (started && ++records_ % progress_records == 0) fmt::print(stderr, "{} records so far\n", records_);
  std::string fault = evaluator_.time_fault(event, now_);
  if (!fault.empty() && event.timestamp < 0 && event.time_fault == nullptr)
    fault += "; use kcat -J, or add time_ms to each line";
  if (fault.empty())
    TRY(evaluator_.decode_for_all(event, started, fault,
                                  [&](const StoredRow& row) { return take_row(event, row, started); }));
  if (!started) return Ok{};
  if (!fault.empty()) {
    evaluator_.reject(event, fault);
  } else if (query_.windows) {
    Millis& newest = newest_[{event.source, event.partition}];
    newest = std::max(newest, event.time);
    late_ += query_.windows.next(event.time) + query_.wait <= newest;
  }
  return deliver();
}

Status Trial::take_row(const Event& event, const StoredRow& row, bool started) {
  if (!row.revision.retracted && !row.tombstone) note_fields(row);
  if (!query_.windows) return evaluator_.run_record(event, row.row);
  const auto store = TAKE(store_of(query_.split ? event.partition : 0));
  TRY(store->add(query_.windows.pane_of(event.time), row, started));
  return store->relieve();
}

Result<WindowStore*> Trial::store_of(std::int32_t partition) {
  const auto [store, added] = stores_.try_emplace(partition, query_, directory_);
  if (added && start_ != no_time) TRY(store->second.drop_before(query_.windows.first_containing(start_)));
  return &store->second;
}

void Trial::note_fields(const StoredRow& row) {
  const std::vector<Field>& fields = query_.sources[row.source].declared;
  std::string_view cells = row.row.cells;
  take_cell(cells);  // the time
  for (const Field& field : fields)
    if (take_cell(cells).tag != Cell::is_null && field.optional) seen_fields_.insert(&field);
}

// A misspelled optional field causes no dead letter.
void Trial::report_unseen_fields() const {
  for (const Source& source : query_.sources)
    for (const Field& field : source.declared)
      if (field.optional && !field.hidden && !seen_fields_.contains(&field))
        fmt::print(stderr, "{}.{}: no record has the field {}; check its spelling and case\n",
                   source.around ? "around" : "from", source.name, field.name);
}

void Trial::report_empty_tables() const {
  for (std::size_t i = 0; i < query_.tables.size(); ++i)
    if (const TableSpec& table = query_.tables[i]; !table.topic.empty() && !fed_tables_.contains(i))
      fmt::print(stderr,
                 "the table {} is empty; begin the input with the lines of `edgelog consume {} --from start --json`, "
                 "or pass --brokers\n",
                 table.name, table.topic);
}

Status Trial::close_windows() {
  if (query_.empty)
    for (auto& [partition, store] : stores_) store.run_empty_from(store.next_with_rows(no_time));
  for (Millis from = no_time;;) {
    Millis window = end_of_time;
    for (const auto& [partition, store] : stores_)
      if (store.next_with_rows(from) != end_of_time) window = std::min(window, store.next_to_run(from));
    if (window == end_of_time) return Ok{};
    TRY(close_window(window));
    from = query_.windows.next(window);
  }
}

Status Trial::close_window(Millis window) {
  std::map<std::string, std::int32_t> tasks;  // by key
  for (auto& [partition, store] : stores_) {
    if (store.next_to_run(window) != window) continue;
    TRY(evaluator_.run_window(store, window));
    if (stores_.size() > 1)
      for (const Output& result : evaluator_.outbox().results)
        shared_ += tasks.try_emplace(result.key, partition).first->second != partition;
    TRY(deliver());
    TRY(store.drop_before(query_.windows.next(window)));
  }
  return Ok{};
}

Status Trial::deliver() {
  const Outbox outbox = std::exchange(evaluator_.outbox(), {});
  results_ += outbox.results.size();
  for (const Output& result : outbox.results) TRY(take_result_(result));
  for (const std::string& letter : outbox.dead_letters)
    if (dead_letters_++ < dead_letters_shown) first_dead_letters_.push_back(letter);
  return Ok{};
}

Status Trial::finish() {
  if (recording_) TRY(recording_->replay([this](const Event& event) { return evaluate(event); }));
  return close_windows();
}

Status Trial::report() const {
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
    return Error{Code::io, "could not write all results to standard output"};
  for (const std::string& letter : first_dead_letters_) fmt::print(stderr, "dead letter: {}\n", letter);
  if (records_ > dead_letters_) report_unseen_fields();
  if (seconds_ > 0)
    fmt::print(stderr, "{} records are from 1970; their times seem to be seconds, not milliseconds\n", seconds_);
  if (shared_ > 0)
    fmt::print(stderr,
               "with split = true, {} results have the key and window of another partition's result, and would replace "
               "it; remove split, or group by something that stays in one partition\n",
               shared_);
  if (early_ > 0) fmt::print(stderr, "skipped {} records before `start`\n", early_);
  if (foreign_ > 0) fmt::print(stderr, "skipped {} records of topics that the query does not read\n", foreign_);
  fmt::print(stderr, "{} records, {} results, {} dead letters, {} late records\n", records_, results_, dead_letters_,
             late_);
  if (records_ == 0)
    return Error{Code::not_found,
                 fmt::format("{}: the input has no records for from.{}", query_.path, query_.sources.front().topic)};
  if (dead_letters_ * 10 >= records_ * 9)
    return Error{Code::invalid, query_.path + ": nearly all records were rejected; the dead letters say why"};
  return Ok{};
}

}  // namespace edgelog::streams
