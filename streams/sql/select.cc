#include "streams/sql/select.h"

#include <fmt/format.h>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "streams/sql/api.h"
#include "streams/sql/table_copies.h"

namespace edgelog::streams {
namespace {

constexpr int instructions_per_check = 2'000;
constexpr int value_bytes_max = 16 << 20;

}  // namespace

Result<std::unique_ptr<Select>> Select::open(const Query& query, const std::string& directory,
                                             const std::atomic<bool>& stop, SelectOptions options) {
  std::unique_ptr<Select> select(new Select(query, directory, stop, options));
  TRY(select->set_up(directory));
  TRY(select->prepare_with_event_columns());
  TRY(select->check_without_rows());
  return select;
}

Status Select::set_up(const std::string& directory) {
  auto database = TAKE(sqlite::Database::open(":memory:", {.vfs = files_.vfs()}));
  database_ = std::move(database);
  // By default, SQLite takes a misspelled "name" for the text 'name'.
  sqlite3_db_config(database_.handle(), SQLITE_DBCONFIG_DQS_DML, 0, nullptr);
  sqlite3_limit(database_.handle(), SQLITE_LIMIT_LENGTH, value_bytes_max);
  sqlite3_progress_handler(database_.handle(), instructions_per_check, on_progress, this);
  // One endless transaction saves starting one for each record.
  TRY(database_.execute("PRAGMA journal_mode = OFF; BEGIN"));
  add_functions(database_, query_, previous_);
  add_conversions(database_, non_numbers_);
  add_instant_functions(database_, query_);
  if (query_.is_question())
    differences_.watch(database_);
  else
    differences_.watch_in_file(database_);
  add_row_check(database_, query_.is_question() || query_.strict ? nullptr : &several_rows_);
  if (query_.strict) TRY(use_zone());
  add_time_values();
  return add_tables(directory);
}

Status Select::add_tables(const std::string& directory) {
  for (const TableSpec& spec : query_.tables) tables_.emplace_back(database_, query_, spec);
  if (options_.copies != nullptr) TRY(options_.copies->load(database_, tables_, query_, directory));
  for (const Source& source : query_.sources)
    if (!sources_.emplace_back(query_, source, directory).create(database_))
      return Error{Code::invalid,
                   fmt::format("{}: from.{}: {}", query_.path, source.name, sqlite3_errmsg(database_.handle()))};
  for (Table& table : tables_)
    if (options_.copies == nullptr || !table.is_of_file()) TRY(table.load());
  return Ok{};
}

// A file that is not strict gets its zone only by naming event_time or arrival_time.
Status Select::use_zone() {
  if (!query_.zone || zoned_dates_) return Ok{};
  return zoned_dates_.emplace(*query_.zone).replace_functions_of(database_);
}

std::string Select::doubt() const {
  if (!compiled_.doubt.empty()) return compiled_.doubt;
  for (const Table& table : tables_)
    if (!table.doubt().empty()) return table.doubt();
  if (!several_rows_.empty()) return query_.sql_error(Code::invalid, several_rows_).what;
  const std::vector<std::string> sentences = differences_.sentences();
  return query_.is_question() || sentences.empty() ? "" : query_.sql_error(Code::invalid, sentences.front()).what;
}

Status Select::check_as_new() const {
  if (compiled_.whole_division.empty()) return Ok{};
  return Error{Code::invalid, compiled_.whole_division};
}

Millis Select::now() const {
  if (query_.is_question()) return query_.asked_at;
  if (query_.windows) return query_.local_windows().end_of(sources_.front().window);
  if (compiled_.reads_clock) return io::wall_now().value();
  if (timed_by_ == nullptr) return 0;
  std::string_view cells = timed_by_->records[timed_by_->current].cells;
  return take_cell(cells).integer;
}

// SQLite calls a deterministic function without arguments once in each run.
void Select::add_time_values() {
  static constexpr auto self = [](sqlite3_context* context) {
    return static_cast<Select*>(sqlite3_user_data(context));
  };
  const SqlFunction event_now = [](sqlite3_context* call, int, sqlite3_value**) {
    const std::string iso = text::format_iso8601(WallMillis{self(call)->now()});
    return_text(call, std::string_view(iso).substr(0, iso.size() - (self(call)->zoned_dates_ ? 0 : 1)));
  };
  sqlite3_create_function(database_.handle(), "event_now", 0, SQLITE_UTF8, this, event_now, nullptr, nullptr);
  if (!query_.windows) return;
  const SqlFunction start = [](sqlite3_context* call, int, sqlite3_value**) {
    sqlite3_result_int64(call, self(call)->sources_.front().window);
  };
  const SqlFunction end = [](sqlite3_context* call, int, sqlite3_value**) {
    sqlite3_result_int64(call, self(call)->query_.local_windows().end_of(self(call)->sources_.front().window));
  };
  add_function(database_, "window_start_ms", 0, start, this);
  add_function(database_, "window_end_ms", 0, end, this);
}

// Only here may the columns of a topic change, because no row is stored yet.
Status Select::prepare_with_event_columns() {
  while (true) {
    std::string complaint;
    Status status = prepare(complaint);
    const auto column = status ? std::nullopt : missing_event_column(complaint);
    if (!column) return status;
    const auto added = TAKE(add_event_column(*column));
    if (!added) return status;
  }
}

Result<bool> Select::add_event_column(EventColumn column) {
  bool any = false;
  for (SourceTable& source : sources_) {
    const auto added = TAKE(source.add(database_, column));
    any |= added;
  }
  if (any && is_time(column)) TRY(use_zone());
  return any;
}

Status Select::prepare(std::string& complaint) {
  auto compiled = TAKE(compile(database_, query_, complaint));
  compiled_ = std::move(compiled);
  for (SourceTable& source : sources_) source.joined_expressions = compiled_.joined_expressions;
  auto encoder = TAKE(Encoder::of(compiled_.results, query_));
  encoder_ = std::move(encoder);
  if (uses_previous() && !encoder_.has_key())
    return query_.sql_error(Code::invalid, "previous() needs a result column named key");
  previous_.fields = encoder_.fields();
  if (options_.only_checks) return Ok{};
  for (Table& table : tables_) TRY(table.index(compiled_));
  return Ok{};
}

// A result that needs no record would be repeated for each of them.
Status Select::check_without_rows() {
  if (query_.windows) return Ok{};
  std::vector<Output> results;
  TRY(run(0, results));
  if (!results.empty()) return needs_window(query_, "has results that need no record");
  return Ok{};
}

Status Select::refresh_tables() {
  const Instant begin = io::boottime_now();
  if (begin < next_refresh_) return Ok{};
  bool changed = false;
  for (Table& table : tables_) {
    if (!table.file_changed()) continue;
    TRY(table.load());
    changed = true;
  }
  if (std::string complaint; changed) TRY(prepare(complaint));
  // A file that changes all the time gets at most a tenth of the thread.
  next_refresh_ = begin + milliseconds(10 + 10 * to_millis(io::boottime_now() - begin));
  return Ok{};
}

// The deadline starts at the first check, so short runs never read the clock.
int Select::on_progress(void* select) {
  auto& self = *static_cast<Select*>(select);
  if (!self.running_) return 0;
  const Instant now = io::boottime_now();
  if (self.deadline_ == never) self.deadline_ = now + self.query_.timeout;
  return self.stop_ || now > self.deadline_;
}

Status Select::run(Millis time, std::vector<Output>& results) {
  const std::size_t before = results.size();
  for (SourceTable& source : sources_) source.window = time;
  deadline_ = never;
  running_ = true;
  Status status = collect(time, results);
  running_ = false;
  sqlite3_reset(compiled_.statement.handle());
  for (SourceTable& source : sources_) source.clear();
  if (!status) results.resize(before);
  return status;
}

Status Select::run_records(std::size_t source, std::span<const Row> records, std::vector<Output>& results) {
  SourceTable& table = sources_[source];
  const std::size_t before = results.size();
  table.records = records;
  table.current = table.scans = 0;
  timed_by_ = &table;
  Status status = run(0, results);
  timed_by_ = nullptr;
  if (!status || records.size() == 1 || table.scans <= 1) return status;
  // A table has changed so much that SQLite now loops over it first.
  compiled_.takes_batches = false;
  results.resize(before);
  return Error{Code::unsupported, "the SELECT takes no batches"};
}

void Select::recycle(std::vector<Output>& results) {
  constexpr std::size_t spare_max = 1'024, spare_bytes_max = 512;
  for (Output& result : results)
    if (spare_.size() < spare_max && result.key.capacity() + result.value.capacity() <= spare_bytes_max)
      spare_.push_back(std::move(result));
  results.clear();
}

Output& Select::add_result(Millis time, std::vector<Output>& results) {
  Output& result = spare_.empty() ? results.emplace_back() : results.emplace_back(std::move(spare_.back()));
  if (!spare_.empty()) spare_.pop_back();
  result.row = result.replaces = result.basis = 0;
  result.source = 0;
  result.absence = 0;
  result.corrects = result.again = false;
  result.time = time;
  if (timed_by_ != nullptr) {
    std::string_view cells = timed_by_->records[timed_by_->current].cells;
    result.time = take_cell(cells).integer;
  }
  return result;
}

Status Select::collect(Millis time, std::vector<Output>& results) {
  for (std::size_t bytes = 0; bytes <= query_.memory;) {
    const int code = sqlite3_step(compiled_.statement.handle()) & 0xff;
    if (code == SQLITE_DONE) return Ok{};
    if (code != SQLITE_ROW) return explain(code);
    Output& result = add_result(time, results);
    if (!encoder_.encode(compiled_.statement, result))
      return query_.sql_error(Code::invalid, "a result is beyond the range of numbers, which ends at 1.8e308");
    const std::size_t size = result.key.size() + result.value.size();
    if (size > result_bytes_max && !query_.windows) return too_large(result);
    if (uses_previous() && result.key.empty())
      return query_.sql_error(Code::invalid, "a result has no key, which previous() needs");
    bytes += 2 * sizeof(Output) + size;
  }
  return query_.out_of_memory("the results of one run", "look for a join without ON or a recursion without end");
}

Error Select::too_large(const Output& result) const {
  return query_.sql_error(Code::invalid,
                          fmt::format("a result has {} bytes, and the limit is {}; select less, or group more finely",
                                      result.key.size() + result.value.size(), result_bytes_max));
}

Error Select::explain(int code) {
  if (code == SQLITE_NOMEM) return query_.out_of_memory("the SELECT and its tables", "use a shorter window");
  if (code == SQLITE_FULL)
    return query_.sql_error(Code::full,
                            fmt::format("the SELECT's sorting and DISTINCT exceeded scratch = \"{}MiB\", or the disk "
                                        "is full; raise it, or use a shorter window",
                                        query_.scratch >> 20));
  if (code == SQLITE_TOOBIG)
    return query_.sql_error(Code::full, "a value needs more than 16 MiB of memory; build shorter texts");
  if (code == SQLITE_INTERRUPT)
    return query_.sql_error(Code::full, fmt::format("the SELECT ran longer than timeout = \"{}\"; look for a recursion "
                                                    "without end or a join without =, or raise it",
                                                    config::write_duration(query_.timeout)));
  // SQLITE_NOTFOUND: a subquery has several values. Leaving out records of a window would give an arbitrary one.
  const bool blames_record = code == SQLITE_ERROR || code == SQLITE_MISMATCH ||
                             (code == SQLITE_NOTFOUND && !query_.windows && !query_.is_question());
  return query_.sql_error(blames_record ? Code::invalid : Code::io, sqlite3_errmsg(database_.handle()));
}

}  // namespace edgelog::streams
