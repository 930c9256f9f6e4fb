#pragma once
// Reads the cells of a row group's columns. Inline, because it runs for each row. One thread.
#include <vector>

#include "lake/rows/rows.h"
#include "streams/ask/byte_writer.h"
#include "streams/ask/survey.h"
#include "streams/ask/typed_values.h"

namespace edgelog::streams {

// Finds the cells of rows that are asked for in rising order.
class CellCursor {
 public:
  explicit CellCursor(const lake::Cells& cells)
      : cells_(cells),
        values_(cells.values.data()),
        count_(cells.rows.size()),
        gapless_(count_ > 0 && cells.rows.back() == count_ - 1 ? count_ : 0) {}

  [[gnu::always_inline]] const std::int64_t* at(std::size_t row) {
    if (row < gapless_) return values_ + row;
    while (next_ < count_ && cells_.rows[next_] < row) ++next_;
    return next_ < count_ && cells_.rows[next_] == row ? values_ + next_ : nullptr;
  }
  std::int64_t value_or(std::size_t row, std::int64_t otherwise) {
    const std::int64_t* const value = at(row);
    return value != nullptr ? *value : otherwise;
  }
  Millis time(std::size_t row) {
    const std::int64_t* const microseconds = at(row);
    return microseconds != nullptr ? *microseconds / 1'000 : no_time;
  }
  std::string_view text(std::int64_t value) const { return cells_.text(value); }

 private:
  const lake::Cells& cells_;
  const std::int64_t* values_;
  std::size_t count_, gapless_;  // The rows below the second all have a cell.
  std::size_t next_ = 0;
};

// A value for each row. It copies only a column with gaps.
class FilledColumn {
 public:
  FilledColumn(const lake::Rows& rows, std::size_t column, std::int64_t in_gaps)
      : values_(rows.columns[column].values.data()) {
    const lake::Cells& cells = rows.columns[column];
    if (cells.rows.size() == rows.count) return;
    copy_.assign(rows.count, in_gaps);
    for (std::size_t i = 0; i < cells.rows.size(); ++i) copy_[cells.rows[i]] = cells.values[i];
    values_ = copy_.data();
  }
  FilledColumn(const FilledColumn&) = delete;

  std::int64_t operator[](std::size_t row) const { return values_[row]; }

 private:
  const std::int64_t* values_;
  std::vector<std::int64_t> copy_;
};

inline double number_in_cell(lake::Type type, std::int64_t value) {
  return type == lake::Type::number ? std::bit_cast<double>(value) : static_cast<double>(value);
}

// One column of a wanted field.
struct ValueColumn {
  // Appends the cell as a typed value.
  void pack_value(std::int64_t value, ByteWriter& to) const {
    if (lake::holds_bytes(column.type)) {
      to.put(column.type == lake::Type::text ? ValueTag::text : ValueTag::nested);
      to.put_text(cells.text(value));
    } else if (column.type == lake::Type::boolean) {
      to.put(value != 0 ? ValueTag::yes : ValueTag::no);
    } else {
      to.put(ValueTag::number, number_in_cell(column.type, value));
    }
  }

  bool holds_numbers() const { return !lake::holds_bytes(column.type) && column.type != lake::Type::boolean; }

  // For a column that does not hold numbers.
  Form form_of_cell(std::int64_t value) {
    if (column.type != lake::Type::text) return column.type == lake::Type::boolean ? Form::boolean : Form::nested;
    Form& form = text_forms[static_cast<std::size_t>(value)];
    if (form == Form::null) form = form_of({column.field, text_of_cell(value)});
    return form;
  }

  json::Value text_of_cell(std::int64_t value) const {
    return {json::Kind::string, cells.text(value), cells.text(value)};
  }

  const lake::Column& column;
  const lake::Cells& cells;
  CellCursor cursor;
  std::vector<Form> text_forms;  // by the number in its dictionary; null: not known yet
  FieldForms seen = {};
};

}  // namespace edgelog::streams
