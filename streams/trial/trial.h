#pragma once
// Runs a query over records in any order, and prints what it would write. All windows close at the end of the input, so
// the results are the final ones, after all corrections. One thread.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "streams/engine/evaluator.h"
#include "streams/trial/expectation.h"

namespace edgelog::streams {

class Trial {
 public:
  // Without an expectation, results go to stdout.
  Trial(const Query& query, Select& select, const std::string& directory, Expectation* expectation)
      : query_(query),
        select_(select),
        evaluator_(query, select),
        store_(query, directory),
        expectation_(expectation) {}

  Status take(const Event& event);
  Status take(const LineRecord& record);
  // Prints dead letters and counts to stderr. Fails if there was nothing to work on.
  Status finish();

 private:
  Status take_table_row(std::size_t table, const LineRecord& record);
  void note_fields(std::size_t source, const Row& row);
  void report_unseen_fields() const;
  Status close_windows();
  Status print();

  const Query& query_;
  Select& select_;
  Evaluator evaluator_;
  WindowStore store_;
  Expectation* expectation_;
  std::map<std::pair<std::size_t, std::int32_t>, Millis> newest_;  // by source and partition
  std::set<const Field*> seen_fields_;                             // of the optional ones
  std::vector<std::string> first_dead_letters_;
  std::uint64_t records_ = 0, results_ = 0, dead_letters_ = 0, late_ = 0, foreign_ = 0;
  std::uint64_t early_ = 0, seconds_ = 0;  // records before `start`; those whose time looks like seconds
};

}  // namespace edgelog::streams
