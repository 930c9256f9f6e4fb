#pragma once
// Rows in memory, column by column. A column keeps only the cells that are not null, so a table with hundreds of
// rarely used columns costs no more than its values. One thread.
#include <bit>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::lake {

// A time is in microseconds since 1970 in UTC. To readers, `json` is text.
enum class Type : unsigned char { boolean, integer, number, time, text, json, binary };

constexpr bool holds_bytes(Type type) { return type >= Type::text; }

// The id in Iceberg and Parquet is the index plus one. So columns are only appended, and one that is dropped because
// its name had to be erased keeps its place as an empty Column.
struct Column {
  std::string name;
  Type type = Type::text;
  std::string field = {};  // The JSON field that it holds. It is empty for a column that the lake fills itself.
  bool nested = false;     // `field` is a path with dots, and the column repeats that value of another column's JSON.
  bool dropped() const { return name.empty(); }
  bool operator==(const Column&) const = default;
};
using Columns = std::vector<Column>;

// Numbers different strings from 0, in the order of their arrival. It holds less than 4 GiB.
class Dictionary {
 public:
  std::uint32_t add(std::string_view text);
  std::optional<std::uint32_t> find(std::string_view text) const;
  std::string_view at(std::size_t index) const {
    return {bytes_.data() + starts_[index], starts_[index + 1] - starts_[index]};
  }
  bool has_at(std::size_t index, std::string_view text) const { return index < size() && at(index) == text; }
  std::size_t size() const { return starts_.size() - 1; }
  std::size_t bytes() const { return bytes_.size() + 4 * starts_.size() + sizeof(Slot) * slots_.size(); }

 private:
  // With the hash at hand, neither a search nor growing the table reads other texts, which would miss the cache.
  struct Slot {
    std::uint32_t hash = 0;
    std::uint32_t number = 0;  // The index plus one, or 0 in a free slot.
  };
  std::size_t slot_of(std::string_view text, std::uint32_t hash) const;
  void grow();

  std::string bytes_;
  std::vector<std::uint32_t> starts_{0};
  std::vector<Slot> slots_;  // An open hash table. Its size is a power of two.
  std::uint32_t last_added_ = 0;
};

struct Cells {
  std::vector<std::uint32_t> rows;   // In rising order.
  std::vector<std::int64_t> values;  // Of a number, its bits. Of bytes, their index in `texts`.
  Dictionary texts;

  std::string_view text(std::int64_t value) const { return texts.at(static_cast<std::size_t>(value)); }
  std::optional<std::int64_t> at(std::size_t row) const;
  // The index of the first cell in `row` or a later row.
  std::size_t first_from(std::size_t row) const;
};

// A row is made by setting each of its cells at most once, and calling end_row().
struct Rows {
  std::size_t count = 0;
  std::vector<Cells> columns;  // Columns beyond its end are null.

  Cells& cells(std::size_t column) {
    if (column >= columns.size()) columns.resize(column + 1);
    return columns[column];
  }
  bool uses(std::size_t column) const { return column < columns.size() && !columns[column].rows.empty(); }
  std::optional<std::int64_t> cell(std::size_t column, std::size_t row) const {
    return column < columns.size() ? columns[column].at(row) : std::nullopt;
  }
  // Also for a time or a boolean.
  void set_integer(std::size_t column, std::int64_t value) {
    Cells& to = cells(column);
    to.rows.push_back(static_cast<std::uint32_t>(count));
    to.values.push_back(value);
  }
  void set_number(std::size_t column, double value) { set_integer(column, std::bit_cast<std::int64_t>(value)); }
  void set_text(std::size_t column, std::string_view value) { set_integer(column, cells(column).texts.add(value)); }
  void end_row() { ++count; }

  std::size_t bytes() const;
  // Keeps the rows that `order` names, in that order. It names none twice.
  void rearrange(std::span<const std::uint32_t> order);
};

}  // namespace edgelog::lake
