#pragma once
// Sums up what some corrections would do to the results that are written. It takes the corrections first, so that it
// has to keep only those earlier results that they replace. One thread.
#include <map>
#include <string>
#include <utility>

#include "streams/query/decoder.h"
#include "streams/query/output.h"

namespace edgelog::streams {

class ResultChanges {
 public:
  // The rows of one key and window, with a line end after each.
  struct Change {
    std::string before, after;
  };
  using Changes = std::map<std::pair<Millis, std::string>, Change>;  // by window and key

  explicit ResultChanges(const Query& query) : query_(query) {}

  // Both fail beyond the query's `memory`.
  Status take_correction(const Output& result);
  Status take_written(const Output& result);  // in the order of the topic

  const Changes& all() const { return changes_; }
  // By column, how much the sum of its numbers changes.
  std::map<std::string, double> sums();

 private:
  Status take_row(std::string& rows, const Output& result);
  void add_numbers(std::string_view rows, double sign, std::map<std::string, double>& sums);

  const Query& query_;
  Decoder decoder_;
  Changes changes_;
  std::size_t bytes_ = 0;
};

}  // namespace edgelog::streams
