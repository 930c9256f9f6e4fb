#pragma once
// Takes records and windows through the SELECT and into the outbox. It knows nothing of offsets and closing. One
// thread.
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "streams/core/rejections.h"
#include "streams/engine/bad_rows.h"
#include "streams/engine/record_batch.h"
#include "streams/engine/relay.h"
#include "streams/engine/window_store.h"
#include "streams/query/decoder.h"
#include "streams/sql/select.h"

namespace edgelog::streams {

// Whether it is the result of a window that was still open.
bool is_early(const Query& query, const Output& result);

// For a query with `alarm`.
bool would_raise_alarm(const Output& result);

// Select::open(), and the checks that concern both the SELECT and the kind of its windows.
Result<std::unique_ptr<Select>> open_select(const Query& query, const std::string& directory,
                                            const std::atomic<bool>& stop, SelectOptions options = {});

// Whether each site can have its own time zone.
bool keeps_to_sites(const Query& query, const Select& select);

class Evaluator {
 public:
  Evaluator(const Query& query, Select& select) : query_(query), select_(select) {}

  // Why the record has no usable time; empty if it has one. This and the errors of decode() are reasons for reject().
  std::string time_fault(const Event& event, Millis now) const;
  // The record as one of its topic's sources sees it. The row is valid until the next call.
  Result<StoredRow> decode(const Event& event, std::size_t source);
  // Calls `take` with the row of each source that reads the record. Before the query's start, only views do. `fault`
  // receives the reason if a source cannot decode it; the others get it all the same.
  template <class Take>
  Status decode_for_all(const Event& event, bool started, std::string& fault, Take take) {
    for (std::size_t i = event.source; i < query_.sources.size(); ++i) {
      if (query_.sources[i].first_of_topic != event.source || !(started || query_.sources[i].reads_before_start()))
        continue;
      const auto row = decode(event, i);
      if (row && !row->unrelated) TRY(take(*row));
      if (!row && fault.empty()) fault = row.error().what;
    }
    return Ok{};
  }
  void reject(const Event& event, const std::string& reason);

  // If the SELECT fails because of a record, that record becomes a dead letter. An error stops the query.
  Status run_record(const Event& event, const Row& row);
  // From now on, run_record() may keep a record for a batch. Call run_batch() before a commit or a change of a table.
  void use_batches() { batches_ = !query_.has_several_zones(); }
  Status run_batch();
  void use_replacements(FindReplacements find) { replacements_ = std::move(find); }  // for consumption()
  // `show` is called before a window runs, and gives the tables the rows of its time.
  void use_past_tables(std::function<Status(Millis window)> show) { show_tables_ = std::move(show); }
  Status run_window(WindowStore& store, Millis window);
  // The window's results in the outbox, from `first` on, raise only the alarms that these other rows would raise too.
  Status keep_alarms_of(WindowStore& store, Millis window, Millis known_until, std::size_t first);
  // For a window that had closed before.
  Status correct_window(WindowStore& store, Millis window, const KeyFilter& only);
  // For a window that is still open at `known_until`. Its dead letters wait until it closes.
  Status run_early(WindowStore& store, Millis window, Millis known_until);

  const Query& query() const { return query_; }
  bool uses_previous() const { return select_.uses_previous(); }
  Locality locality() const { return select_.locality(); }
  // The site whose results alone a late record can change; empty if it can change any.
  std::string_view site_changed_by(const Event& event) const;
  // Whether a record of one site, by being a window's first, can give other sites their results.
  bool may_start_window(WindowStore& store, Millis window) const;
  Relay& relay() { return relay_; }
  Outbox& outbox() { return outbox_; }
  Rejections& rejections() { return rejections_; }

 private:
  bool relays(const Event& event) const {
    return event.revision && !query_.windows && !uses_previous() && !query_.sources[event.source].sees_corrections;
  }
  Status run_relayed(const Event& event, const Row& row);
  Status run_alone(const Event& event, const Row& row);
  Status write_window(WindowStore& store, Millis window, Millis known_until,
                      const KeyFilter& only = {});  // end_of_time: it is closed
  Result<std::vector<Output>> results_of(WindowStore& store, Millis window, Millis known_until);
  Result<std::vector<Output>> results_in_zone(WindowStore& store, Millis window, Millis known_until);
  bool belongs_to_zone(const Output& result);
  void add_window_members(std::vector<Output>& results, Millis window, bool closed) const;
  Status run_rows(const BadRows::Rows& rows, const WindowStore& store, Millis window, std::vector<Output>& results);
  Status remember_from(std::size_t first_result);

  const Query& query_;
  Select& select_;
  Decoder decoder_;
  Relay relay_{query_};
  FindReplacements replacements_;
  std::function<Status(Millis)> show_tables_;
  std::string cells_;
  bool batches_ = false;
  RecordBatch batch_;
  Outbox outbox_;
  Rejections rejections_, rejections_before_batch_;
};

}  // namespace edgelog::streams
