#pragma once
// A query's SELECT in a private in-memory database, with its tables and its limits. It stays on the thread that opened
// it.
#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "streams/sql/compile.h"
#include "streams/sql/conversions.h"
#include "streams/sql/differences.h"
#include "streams/sql/encoder.h"
#include "streams/sql/functions.h"
#include "streams/sql/heap.h"
#include "streams/sql/instants.h"
#include "streams/sql/source_table.h"
#include "streams/sql/table.h"
#include "streams/sql/temporary_files.h"

namespace edgelog::streams {

class TableCopies;

struct SelectOptions {
  TableCopies* copies = nullptr;  // Null: it reads the files of its tables.
  bool only_checks = false;       // It will not run, so its tables need no indexes.
};

class Select {
 public:
  // `query` and `stop` outlive it; `stop` interrupts a run. `directory` takes scratch files.
  static Result<std::unique_ptr<Select>> open(const Query& query, const std::string& directory,
                                              const std::atomic<bool>& stop, SelectOptions options = {});

  KeyedRows& rows(std::size_t source) { return sources_[source].rows; }
  // Those that the SELECT reads. Each row has their cells after those of its declared fields.
  const std::vector<EventColumn>& event_columns(std::size_t source) const { return sources_[source].event_columns; }
  // Runs over rows(), empties them, and appends all results or none. `time` is the window's start.
  // Code::invalid: a row may be the cause.
  Status run(Millis time, std::vector<Output>& results);
  // The same for a query without windows. Each result gets the time of its record. Several records are allowed if
  // takes_batches(); after an error, run each alone.
  Status run_records(std::size_t source, std::span<const Row> records, std::vector<Output>& results);
  // The result columns, in the order of the SELECT.
  const std::vector<ResultField>& columns() const { return compiled_.results; }
  bool takes_batches() const { return compiled_.takes_batches; }
  // A window's results can be larger than result_bytes_max. No single row is the cause, so the caller leaves them out.
  Error too_large(const Output& result) const;
  // Empties `results`, and keeps their memory for the next ones.
  void recycle(std::vector<Output>& results);

  // Reads the files of tables again if they have changed.
  Status refresh_tables();
  Table& table(std::size_t index) { return tables_[index]; }
  bool uses_previous() const { return compiled_.uses_previous; }
  NonNumbers& non_numbers() { return non_numbers_; }
  const Differences& differences() const { return differences_; }  // of a question
  // A mistake in the SELECT with which a query file keeps running, or a note on a question; empty if there is none.
  std::string doubt() const;
  // Refuses what only a query that has run may keep: a division of amounts that are whole numbers.
  Status check_as_new() const;
  Locality locality() const { return compiled_.locality; }
  Previous& previous() { return previous_; }

 private:
  Select(const Query& query, const std::string& directory, const std::atomic<bool>& stop, SelectOptions options)
      : query_(query),
        stop_(stop),
        options_(options),
        heap_(query.memory),
        files_(directory, query.scratch),
        previous_(query),
        non_numbers_(query) {}
  Status set_up(const std::string& directory);
  Status add_tables(const std::string& directory);
  void add_time_values();
  Status use_zone();
  Millis now() const;  // what 'now' stands for in this run
  Status prepare_with_event_columns();
  Result<bool> add_event_column(EventColumn column);
  Status prepare(std::string& complaint);
  Status check_without_rows();
  Output& add_result(Millis time, std::vector<Output>& results);
  Status collect(Millis time, std::vector<Output>& results);
  Error explain(int code);
  static int on_progress(void* select);

  const Query& query_;
  const std::atomic<bool>& stop_;
  const SelectOptions options_;
  HeapLimit heap_;
  TemporaryFiles files_;
  Previous previous_;
  NonNumbers non_numbers_;
  Differences differences_;
  std::string several_rows_;               // see add_row_check()
  std::optional<ZonedDates> zoned_dates_;  // see use_zone()
  std::deque<SourceTable> sources_;
  sqlite::Database database_;
  std::deque<Table> tables_;
  Compiled compiled_;
  Encoder encoder_;
  const SourceTable* timed_by_ = nullptr;  // during run_records()
  std::vector<Output> spare_;
  bool running_ = false;
  Instant deadline_ = never;
  Instant next_refresh_{};
};

}  // namespace edgelog::streams
