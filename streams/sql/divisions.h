#pragma once
// A device may write 27 now and 27.5 next, in a text or in JSON. SQLite would divide only the first as a whole number.
// This follows such readings through a SELECT, and makes their divisions keep the fraction.
#include <set>

#include "streams/sql/draft.h"

namespace edgelog::streams {

// Whether it is computed from a CSV column that has only whole numbers so far, although a new row may have a fraction.
bool has_whole_numbers(const Expression& expression);

class Divisions {
 public:
  // `select` gives the item's columns, unless they are stored.
  void note_columns(const FromItem& item, const SelectTree* select);
  void note_results(const SelectTree& tree, const SelectCore& core);
  void keep_fraction(Draft& draft, const Expression& expression) const;

 private:
  bool is_reading(const Expression& expression) const;

  std::set<const Column*> columns_;
  std::set<std::pair<const SelectTree*, std::size_t>> results_;  // by their place
};

}  // namespace edgelog::streams
