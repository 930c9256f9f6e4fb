#pragma once
// The rows of one topic that one run of the SELECT sees, grouped by key. SQLite then needs no sorting for GROUP BY key,
// and sums do not depend on the order in which partitions were read. One thread.
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "streams/query/cells.h"
#include "streams/query/query.h"
#include "streams/query/scratch.h"

namespace edgelog::streams {

class KeyedRows {
 public:
  struct Group {
    std::string key;
    Bucket cells = {};     // of all its rows
    std::size_t rank = 0;  // in all()
    double number = 0;     // that the key spells, if it does
  };
  using Groups = std::span<Group* const>;

  KeyedRows(const Query& query, const std::string& directory) : query_(query), scratch_(directory, query.scratch) {}

  // For each window: clear(), add() each row, sort().
  void clear();
  Status add(const Row& row);
  void sort();

  Groups all() const { return sorted_; }
  Groups find(std::string_view key) const;
  Groups find_number(double number) const;  // 7 finds the keys 7, 007 and 7.0

 private:
  struct Slot {
    std::uint32_t hash = 0, number = 0;  // the group's place in groups_, counted from 1; 0 if the slot is free
  };
  // The slot that has the key, or else the free one that would get it.
  std::size_t slot_of(std::string_view key, std::uint32_t hash) const;
  void grow();
  void distribute();
  Status spill();

  const Query& query_;
  Scratch scratch_;
  std::deque<Group> groups_;
  // A hash table with linear probing, at most half full. The nodes of std::unordered_map cost two more cache misses for
  // each row.
  std::vector<Slot> slots_ = std::vector<Slot>(16);
  // Rows that are not in their groups yet: each one's group and size, and the cells of them all.
  std::vector<std::pair<Group*, std::size_t>> pending_;
  std::string pending_cells_;
  std::vector<Group*> sorted_;
  std::vector<Group*> by_number_;  // those whose key is a number
  std::size_t resident_ = 0;       // bytes of cells in memory
  std::size_t overhead_ = 0;       // bytes that cannot be spilled
};

}  // namespace edgelog::streams
