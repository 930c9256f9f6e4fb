#pragma once
// Which rows a table had at which time. A row is known only by its text, since a table may have no key, and it may be
// there several times. One thread.
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "streams/core/ranges.h"

namespace edgelog::streams {

class RowVersions {
 public:
  using Key = std::pair<std::string, Millis>;  // the row, and since when the table has had it
  struct Stay {
    Millis until = end_of_time;  // It is excluded.
    std::int64_t count = 1;
  };
  using Counts = std::map<std::string, std::int64_t>;  // by row
  static constexpr Millis present = end_of_time - 1;

  // Takes a version that is stored already.
  void restore(Key key, Stay stay) { insert(std::move(key), stay); }
  // Throughout the period, the table has the row `count` times, which may be 0. Other times stay as they are.
  void set(const std::string& row, Range period, std::int64_t count);
  // Throughout the period, the rows that begin with `prefix` are those of the present.
  void backdate(std::string_view prefix, Range period);
  void remove(const Key& key);
  // Removes the versions that have ended by that time, and returns the last of their ends, or no_time. Of very many,
  // some are left for the next call after take_unsaved().
  Millis drop_until(Millis time);

  const std::map<Key, Stay>& all() const { return versions_; }
  // Each row with this prefix that the table has ever had, with its present count.
  Counts rows_with(std::string_view prefix) const;
  // Takes all rows with the prefix that the table really has. Returns those whose count is new, with 0 if one is gone.
  Counts differences(Counts rows, std::string_view prefix) const;
  // What has to be added to the rows of one time, to get those of another.
  std::map<std::string_view, std::int64_t> changes(Millis from, Millis to) const;
  bool has_changed_by(Millis time) const { return !changes_.empty() && changes_.begin()->first <= time; }
  std::size_t bytes() const { return bytes_; }
  // The versions that were added, changed or removed since the last call.
  std::set<Key> take_unsaved() { return std::exchange(unsaved_, {}); }

 private:
  using Versions = std::map<Key, Stay>;
  void insert(Key key, Stay stay);
  void add(const std::string& row, Range period, std::int64_t count);
  Versions::iterator erase(Versions::iterator version);

  Versions versions_;
  std::set<std::pair<Millis, const Versions::value_type*>> changes_;  // each beginning and each end
  std::set<Key> unsaved_;
  std::size_t bytes_ = 0;
};

}  // namespace edgelog::streams
