#pragma once
// Runs a query over records in any order, and delivers what it would write. All windows close at the end of the input,
// so the results are the final ones, after all corrections. One thread.
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "streams/engine/evaluator.h"
#include "streams/trial/json_lines.h"
#include "streams/trial/recording.h"

namespace edgelog::streams {

class Trial {
 public:
  using TakeResult = std::function<Status(const Output&)>;

  Trial(const Query& query, Select& select, const std::string& directory, TakeResult take_result);

  // Earlier records are only seen by margins, like those before the query's `start`.
  void start_at(Millis time) { start_ = std::max(start_, time); }
  Status take(const Event& event);
  Status take(const LineRecord& record);
  // Computes what has waited for the end of the input.
  Status finish();
  // The first hundred, as JSON.
  const std::vector<std::string>& dead_letters() const { return first_dead_letters_; }
  // For records from standard input: warns of each table whose topic had none among them.
  void report_empty_tables() const;
  // Prints dead letters and counts to stderr. Fails if there was nothing to work on.
  Status report() const;

 private:
  Status take_table_row(std::size_t table, const LineRecord& record);
  Status evaluate(const Event& event);
  Status take_row(const Event& event, const StoredRow& row, bool started);
  void note_fields(const StoredRow& row);
  void report_unseen_fields() const;
  Result<WindowStore*> store_of(std::int32_t partition);
  Status close_windows();
  Status close_window(Millis window);
  Status deliver();

  const Query& query_;
  Select& select_;
  Evaluator evaluator_;
  const std::string directory_;
  std::map<std::int32_t, WindowStore> stores_;  // one for each task of the service
  TakeResult take_result_;
  std::optional<Recording> recording_;  // where the order of the records matters
  const std::size_t topics_;
  const Millis now_;
  Millis start_;
  std::map<std::pair<std::size_t, std::int32_t>, Millis> newest_;  // by source and partition
  std::set<const Field*> seen_fields_;                             // of the optional ones
  std::set<std::size_t> fed_tables_;
  std::vector<std::string> first_dead_letters_;
  std::uint64_t records_ = 0, results_ = 0, dead_letters_ = 0, late_ = 0, foreign_ = 0;
  std::uint64_t shared_ = 0;               // results of a split query whose key and window another task has too
  std::uint64_t early_ = 0, seconds_ = 0;  // records before `start`; those whose time looks like seconds
};

}  // namespace edgelog::streams
