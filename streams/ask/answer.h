#pragma once
// Runs a question's SELECT over the records of its period, with the evaluator of the service. One thread.
#include <memory>
#include <string>

#include "streams/ask/period.h"
#include "streams/ask/printer.h"
#include "streams/engine/evaluator.h"

namespace edgelog::streams {

class Answer {
 public:
  // `empty_windows` are answered too, although the period may have no event in them.
  Answer(const Question& question, const Period& period, std::string directory, std::set<Millis> empty_windows = {})
      : question_(question),
        period_(period),
        directory_(std::move(directory)),
        empty_windows_(std::move(empty_windows)) {}

  // Chooses the windows and checks the SELECT. Code::invalid: the question is wrong.
  Status prepare();
  // After prepare(): the text of the query file that gives such answers continuously.
  Result<std::string> file_text() const;
  // After prepare(), if the period has a shortcut: checks its assumptions, and computes a folded answer without
  // printing it. Code::unsupported or Code::invalid: only single events can give the answer, or say what is wrong.
  Status take_shortcuts();
  // After those: prints the rows, and returns their number. It prints none if a division drops a fraction.
  Result<std::uint64_t> print();
  // After print(): what the rows do not show, such as texts that counted as NULL.
  std::vector<std::string> notes() const;
  const Skipped& skipped() const { return skipped_; }

 private:
  Status open(const std::string& window, bool spans_period);
  std::vector<std::string> columns() const;
  Status fill_tables();
  Status open_select_of_query();
  Status run();
  // Computes all rows, and keeps their keys and values in `held`.
  Status run_into(Bucket& held);
  Status run_records(Evaluator& evaluator);
  // Code::invalid: the SELECT has failed on some record, and nothing is delivered.
  Status run_period(Evaluator& evaluator);
  Status run_windows_of_runs(Evaluator& evaluator);
  Status run_window_of_runs(Evaluator& evaluator, const Query& stored, WindowStore& runs, Millis window);
  Status run_windows(Evaluator& evaluator);
  Status for_each_window(WindowStore& store, const std::function<Status(Millis window)>& run) const;
  Status deliver(Outbox& outbox);

  const Question& question_;
  const Period& period_;
  const std::string directory_;
  const std::set<Millis> empty_windows_;
  const std::atomic<bool> stop_{false};  // Ctrl-C ends the process
  Query query_;
  std::unique_ptr<Select> select_;
  bool needs_window_ = true;  // otherwise each record gives its own results
  std::uint64_t steps_in_doubt_ = 0;
  Skipped skipped_;
  std::function<Status(const Output&)> take_result_;
  std::optional<Bucket> folded_;  // The keys and values of a folded answer wait here until it is known to be whole.
};

}  // namespace edgelog::streams
