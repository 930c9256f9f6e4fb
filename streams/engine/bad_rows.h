#pragma once
// Finds the rows with which a window's SELECT fails, so that the window can be computed without them. One thread.
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "streams/query/cells.h"
#include "streams/query/output.h"
#include "streams/query/query.h"

namespace edgelog::streams {

class BadRows {
 public:
  using Take = std::function<Status(std::size_t source, const Row& row)>;
  using Rows = std::function<Status(const Take&)>;  // gives the same rows in the same order each time
  struct Window {
    Rows rows;
    std::function<Status(const Rows&)> run;  // the SELECT; Code::invalid if a row may be the cause
    std::function<void(std::size_t source, const Row& row, const std::string& reason)> reject;
    const std::vector<Output>& results;  // of the last run
  };

  explicit BadRows(Window window) : window_(std::move(window)) {}

  // The window's rows without those found so far.
  Status good_rows(const Take& take);
  // After the SELECT has failed with good_rows(): rejects at least one more row, or returns the reason to stop.
  Status find_more(const Error& failure);

 private:
  struct Copy {
    std::size_t number = 0, source = 0;
    std::string packed;

    Row row() const {
      std::string_view bytes = packed;
      return unpack_row(bytes);
    }
  };
  struct Suspect {
    std::size_t number = 0, source = 0;
    std::string key;
  };
  using Choice = std::function<bool(std::size_t source, const Row& row)>;  // of the row numbered `number_`

  // Whether the SELECT succeeds with the chosen ones of the good rows.
  Result<bool> succeeds(const Choice& chosen);
  // The row before `end` from which on the SELECT fails, if the row numbered `with` is there too.
  Result<Suspect> first_failing(std::size_t end, std::size_t with);
  Result<bool> has_good_partner(const Suspect& suspect, const Suspect& other, std::size_t rows);
  Result<std::size_t> choose_culprit(std::size_t rows);
  Status find_single_rows();
  Status search(std::span<const Copy> rows);
  Status find_first_of_several(const Error& failure);

  Window window_;
  std::set<std::size_t> skipped_;  // numbers of rows
  std::size_t number_ = 0;         // of the row that good_rows() is at, and afterwards of all rows
  bool searched_single_rows_ = false;
  std::size_t bisections_ = 0;
  std::map<std::string, std::size_t, std::less<>> blames_;  // by key
};

}  // namespace edgelog::streams
