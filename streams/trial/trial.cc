#include "streams/trial/trial.h"

#include <fmt/format.h>

#include <cstdio>

namespace edgelog::streams {
namespace {

constexpr std::size_t dead_letters_shown = 100;
constexpr Millis seconds_of_2001 = 1'000'000'000;
constexpr std::uint64_t progress_records = 1'000'000;

}  // namespace

Status Trial::take(const LineRecord& record) {
  if (record.topic.empty() && query_.sources.size() > 1)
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
    if (query_.device_time) event.use_device_time(record.clock, record.device_time);
    return take(event);
  }
  foreign_ += !used;
  return Ok{};
}

Status Trial::take_table_row(std::size_t table, const LineRecord& record) {
  Status status = select_.table(table).apply(record.key, record.value);
  if (status || status.error().code != Code::invalid) return status;
  fmt::print(stderr, "{}: offset {}: {}; row left out\n", query_.tables[table].place, record.offset,
             status.error().what);
  return Ok{};
}

Status Trial::take(const Event& event) {
  seconds_ += event.time >= seconds_of_2001 && event.time < 4 * seconds_of_2001;
  if (event.time >= 0 && event.time < query_.start) {
    ++early_;
    return Ok{};
  }
  if (++records_ % progress_records == 0) fmt::print(stderr, "{} records so far\n", records_);
  const auto row = evaluator_.decode(event);
  if (row) note_fields(event.source, *row);
  if (!row) {
    evaluator_.reject(event, row.error().what);
  } else if (!query_.windows) {
    TRY(evaluator_.run_record(event, *row));
  } else if (event.time < 0 || event.time >= end_of_time) {
    evaluator_.reject(event, "the record has no timestamp; use kcat -J, or add time_ms to each line");
  } else {
    Millis& newest = newest_[{event.source, event.partition}];
    newest = std::max(newest, event.time);
    const Millis pane = query_.windows.pane_of(event.time);
    late_ += pane + query_.windows.every + query_.wait <= newest;
    store_.add(pane, event.source, *row);
    if (store_.crowded()) TRY(store_.spill());
  }
  return print();
}

void Trial::note_fields(std::size_t source, const Row& row) {
  const std::vector<Field>& fields = query_.sources[source].fields;
  std::string_view cells = row.cells;
  take_cell(cells);  // the time
  for (const Field& field : fields)
    if (take_cell(cells).tag != Cell::is_null && field.optional) seen_fields_.insert(&field);
}

// A misspelled optional field causes no dead letter.
void Trial::report_unseen_fields() const {
  for (const Source& source : query_.sources)
    for (const Field& field : source.fields)
      if (field.optional && !seen_fields_.contains(&field))
        fmt::print(stderr, "from.{}: no record has the field {}; check its spelling and case\n", source.topic,
                   field.name);
}

Status Trial::close_windows() {
  for (Millis window = store_.next_window(no_time); store_.rows() > 0;) {
    TRY(evaluator_.run_window(store_, window));
    TRY(print());
    window += query_.windows.every;
    store_.drop_before(window);
    if (!query_.empty) window = store_.next_window(window);
  }
  return Ok{};
}

Status Trial::print() {
  const Outbox outbox = std::exchange(evaluator_.outbox(), {});
  results_ += outbox.results.size();
  for (const Output& result : outbox.results) {
    if (expectation_ != nullptr)
      TRY(expectation_->check(result));
    else
      std::puts(flat_json(result).c_str());
  }
  for (const std::string& letter : outbox.dead_letters)
    if (dead_letters_++ < dead_letters_shown) first_dead_letters_.push_back(letter);
  return Ok{};
}

Status Trial::finish() {
  TRY(close_windows());
  if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
    return Error{Code::io, "could not write all results to standard output"};
  for (const std::string& letter : first_dead_letters_) fmt::print(stderr, "dead letter: {}\n", letter);
  if (records_ > dead_letters_) report_unseen_fields();
  if (seconds_ > 0)
    fmt::print(stderr, "{} records are from 1970; their times seem to be seconds, not milliseconds\n", seconds_);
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
