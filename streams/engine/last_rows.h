#pragma once
// The newest row of each key, among all that were added in any order. Another query may retract its result, so rows
// before such a result are kept too. One thread.
#include <map>
#include <string>
#include <vector>

#include "streams/engine/stored_row.h"

namespace edgelog::streams {

class LastRows {
 public:
  void add(std::string_view group, const StoredRow& row);
  void drop_before(Millis time);

  template <class Take>
  Status read(Take take) const {
    for (const auto& [group, rows] : groups_)
      if (!rows.empty()) TRY(take(unpacked(rows.back())));
    return Ok{};
  }
  std::size_t bytes() const { return bytes_; }

 private:
  using Rows = std::vector<std::string>;  // packed, oldest first
  static StoredRow unpacked(std::string_view packed) { return StoredRow::unpack_from(packed); }
  void erase(Rows& rows, Rows::iterator first, Rows::iterator end);

  std::map<std::string, Rows, std::less<>> groups_;
  std::size_t bytes_ = 0;
  Millis oldest_ = end_of_time;  // no row is older
};

}  // namespace edgelog::streams
