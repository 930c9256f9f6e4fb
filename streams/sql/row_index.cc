#include "streams/sql/row_index.h"

#include <algorithm>
#include <bit>
#include <tuple>

#include "streams/sql/api.h"
#include "streams/sql/conversions.h"

namespace edgelog::streams {
namespace {

// 7, 7.0 and '007' get the same hash, and so do 'a', 'A' and 'a '.
class RowHash {
 public:
  void add(const Cell& cell) {
    const Cell number = cell.tag == Cell::is_text ? spelled_number(cell.text) : cell;
    if (number.tag == Cell::is_integer) return add_real(static_cast<double>(number.integer));
    if (number.tag == Cell::is_real) return add_real(number.real);
    for (const char letter : cell.text.substr(0, cell.text.find_last_not_of(' ') + 1))
      mix(static_cast<unsigned char>(letter) | 0x20U);
    mix(0);
  }

  void add(sqlite3_value* value) {
    const int type = sqlite3_value_type(value);
    if (type == SQLITE_INTEGER || type == SQLITE_FLOAT) return add_real(sqlite3_value_double(value));
    add(Cell{.tag = Cell::is_text, .text = text_of(value)});
  }

  std::uint32_t value() const { return static_cast<std::uint32_t>(state_); }

 private:
  void add_real(double real) { mix(real == 0 ? 1 : std::bit_cast<std::uint64_t>(real)); }

  void mix(std::uint64_t word) {
    state_ = (state_ ^ word ^ (word >> 32)) * 0x9e3779b97f4a7c15;
    state_ ^= state_ >> 32;
  }

  std::uint64_t state_ = 1;
};

sqlite::Statement& expression_of(const RowIndex::Rows& rows, int column) {
  return rows.expressions[static_cast<std::size_t>(RowIndex::column_for_expression(column))];
}

// Moves each expression to its next row. Nothing if one fails.
std::optional<std::uint32_t> hash_of_row(const std::vector<int>& columns, const RowIndex::Rows& rows,
                                         std::string_view key, const std::vector<Cell>& cells) {
  RowHash hash;
  for (const int column : columns) {
    if (column >= 0) {
      hash.add(column == key_column ? Cell{.tag = Cell::is_text, .text = key}
                                    : cells[static_cast<std::size_t>(column - first_cell_column)]);
      continue;
    }
    sqlite3_stmt* const values = expression_of(rows, column).handle();
    if (sqlite3_step(values) != SQLITE_ROW) return std::nullopt;
    hash.add(sqlite3_column_value(values, 0));
  }
  return hash.value();
}

}  // namespace

Result<bool> RowIndex::build(const Rows& rows, std::size_t bytes_max) {
  if (usable_) return *usable_;
  auto usable = add_entries(rows, bytes_max);
  for (const int column : columns_)
    if (column < 0) expression_of(rows, column).reset();
  if (usable) usable_ = *usable;
  return usable;
}

Result<bool> RowIndex::add_entries(const Rows& rows, std::size_t bytes_max) {
  const auto narrow = [](std::size_t number) { return static_cast<std::uint32_t>(number); };
  std::vector<Cell> cells(rows.cells);
  std::string buffer;
  for (const KeyedRows::Group* group : rows.keyed.all()) {
    for (std::uint32_t chunk = 0, row = 0; chunk < group->cells.chunks(); ++chunk) {
      const auto bytes = TAKE(group->cells.chunk(chunk, buffer));
      for (std::string_view rest = bytes; !rest.empty();) {
        const std::size_t before = rest.size();
        for (Cell& cell : cells) cell = take_cell(rest);
        const auto hash = hash_of_row(columns_, rows, group->key, cells);
        if (!hash) return false;
        entries_.push_back(
            {*hash, narrow(group->rank), ++row, chunk, narrow(bytes.size() - before), narrow(before - rest.size())});
      }
      if (entries_.size() * sizeof(Entry) > bytes_max) return Error{Code::full, "an index is too large"};
    }
  }
  std::ranges::sort(entries_, {}, [](const Entry& entry) { return std::tuple(entry.hash, entry.group, entry.row); });
  return true;
}

void RowIndex::clear() {
  entries_ = std::vector<Entry>();
  usable_.reset();
}

std::span<const RowIndex::Entry> RowIndex::find(std::span<sqlite3_value*> values) const {
  RowHash hash;
  for (sqlite3_value* value : values) hash.add(value);
  const auto found = std::ranges::equal_range(entries_, hash.value(), {}, &Entry::hash);
  return {found.begin(), found.end()};
}

}  // namespace edgelog::streams
