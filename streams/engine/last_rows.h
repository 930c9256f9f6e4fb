#pragma once
// The newest rows of each key, among all that were added in any order. Another query may retract its result, so rows
// before such a result are kept too. One thread.
#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "streams/engine/stored_row.h"

namespace edgelog::streams {

class LastRows {
 public:
  explicit LastRows(std::size_t depth) : depth_(depth) {}  // how many of each key

  void add(std::string_view group, const StoredRow& row);
  void drop_before(Millis time);

  template <class Take>
  Status read(Take take) const {
    for (const auto& [group, rows] : groups_)
      for (const std::string& row : std::span(rows).last(std::min(rows.size(), depth_))) TRY(take(unpacked(row)));
    return Ok{};
  }
  std::size_t bytes() const { return bytes_; }

 private:
  using Rows = std::vector<std::string>;  // packed, oldest first
  static StoredRow unpacked(std::string_view packed) { return StoredRow::unpack_from(packed); }
  void erase(Rows& rows, Rows::iterator first, Rows::iterator end);

  std::size_t depth_;
  std::map<std::string, Rows, std::less<>> groups_;
  std::size_t bytes_ = 0;
  Millis oldest_ = end_of_time;  // no row is older
};

}  // namespace edgelog::streams
