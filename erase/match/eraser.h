#pragma once
// Finds and removes the rows that requests name. A row is named if it meets every condition exactly, in the sense of
// matcher.h. Conditions that are met in a list of objects must be met by the same object. A row that meets them only
// loosely is counted, and named by a request for `anywhere`. Version 1 also names a record without fields, such as a
// tombstone, that matches loosely. A replacement names a row that meets any one condition. One thread.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "erase/match/matcher.h"
#include "lake/rows/results.h"

namespace edgelog::lake {

// The events to which a request applies. The others are later events, or those of a later topic. Beyond its reach, a
// request applies to every result that may rest on an event from before it, unless its query will correct it.
struct Reach {
  bool all_rows = false;
  std::vector<std::int64_t> ends = {};        // By partition. It has the rows below these offsets,
  std::optional<WallMillis> arrived_by = {};  // and those that arrived by this time.

  bool has(const Rows& rows, std::size_t row) const;
  // The same, whatever the row's time says.
  bool has_written(const Rows& rows, std::size_t row) const;
};

struct Erasure {
  Request request;
  Reach reach;
};

class Eraser {
 public:
  enum class Match : unsigned char { none, loose, named };

  explicit Eraser(std::vector<Erasure> erasures);
  void add(Erasure erasure);

  // Says of each row how it matches. `rows` have the fixed columns.
  std::vector<Match> find(const Columns& columns, const Rows& rows);
  // Returns how many rows it removed.
  std::size_t erase(const Columns& columns, Rows& rows);
  // Whether the column's name has the value of a request.
  bool names(const Column& column) { return !matcher_.in_name(column).empty(); }
  // What both have found so far, by the request's id.
  const std::map<std::string, Reply>& found() const { return found_; }
  // The hashes of the digests by which they have named a row. A value without any here has matched nothing.
  const std::set<std::string>& met_hashes() const { return met_hashes_; }
  // Which requests have named which rows in the last call, in the order of the rows.
  const std::vector<std::pair<std::size_t, const Request*>>& namings() const { return namings_; }

 private:
  struct Finding {
    std::uint32_t row;
    std::size_t erasure;
    Matcher::Hit hit;
    std::size_t column;
    bool in_name;
  };
  void search_column(std::size_t index, const Column& column, const Rows& rows, std::vector<Finding>& findings);
  void search_keys(const Rows& rows, std::vector<Finding>& findings);
  bool is_from_before(const Erasure& erasure, const Rows& rows, std::size_t row, bool is_result) const;
  bool applies(const Erasure& erasure, const Rows& rows, std::size_t row) const;
  bool is_replaced(const Erasure& erasure, std::size_t term, const Rows& rows, std::size_t row) const;
  void note(Finding finding, const Rows& rows, std::vector<Finding>& findings) const;
  // `findings` are those of one row and one request.
  Match match_of(std::span<const Finding> findings, const Rows& rows) const;
  void note_named(std::span<const Finding> findings);

  struct TermOrigin {
    std::size_t erasure, condition;
  };
  std::vector<Erasure> erasures_;
  std::vector<TermOrigin> terms_;
  Matcher matcher_;
  ResultColumns results_{Columns()};  // Of the columns that find() has got.
  std::map<std::string, Reply> found_;
  std::set<std::string> met_hashes_;
  std::vector<std::pair<std::size_t, const Request*>> namings_;
};

}  // namespace edgelog::lake
