#include "lake/reader/numbers.h"

#include <algorithm>

#include "common/json/object.h"
#include "common/json/repeats.h"
#include "common/text/numbers.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"

namespace edgelog::ops {
namespace {

// Objects and misfits are stored as JSON. The columns that repeat nested numbers are not read: older rows lack them.
class NumberReader {
 public:
  using Visit = std::function<void(const ArchivedNumber&)>;

  NumberReader(const Archive& archive, const std::vector<std::string>& fields, const Visit& visit, Numerals numerals)
      : archive_(archive), fields_(fields), visit_(visit), numerals_(numerals) {
    for (std::size_t i = lake::fixed::count; i < archive.columns().size(); ++i) {
      const lake::Column& column = archive.columns()[i];
      if (column.nested || column.field.empty() || column.field == "time_uncertain") continue;
      if (leads_to_wanted(column.field)) of_fields_.push_back(i);
    }
  }

  Status read(const lake::DataFile& file) {
    const auto pieces = TAKE(archive_.pieces(file));
    for (const lake::Piece& piece : pieces) {
      if (!may_have_numbers(piece)) continue;
      const auto rows = TAKE(archive_.read(piece, columns_of(piece)));
      visit_rows(rows);
    }
    return Ok{};
  }

 private:
  bool is_wanted(std::string_view field) const {
    return fields_.empty() || std::ranges::find(fields_, field) != fields_.end();
  }

  bool leads_to_wanted(const std::string& field) const {
    const auto is_inside = [&](const std::string& wanted) { return wanted.starts_with(field + '.'); };
    return is_wanted(field) || std::ranges::any_of(fields_, is_inside);
  }

  bool may_have_numbers(const lake::Piece& piece) const {
    const auto has_cells = [&piece](std::size_t column) { return piece.has_cells(column); };
    return has_cells(lake::fixed::misfits) || std::ranges::any_of(of_fields_, has_cells);
  }

  // A text that does not count may still have replaced a misfit of the same name.
  std::vector<std::size_t> columns_of(const lake::Piece& piece) const {
    std::vector<std::size_t> columns{lake::fixed::event_time, lake::fixed::site, lake::fixed::device,
                                     lake::fixed::misfits};
    const bool needs_texts = numerals_ == Numerals::counted || piece.has_cells(lake::fixed::misfits);
    for (const std::size_t index : of_fields_)
      if (archive_.columns()[index].type != lake::Type::text || needs_texts) columns.push_back(index);
    return columns;
  }

  void visit_rows(const lake::Rows& rows) {
    std::vector<std::size_t> used = of_fields_;
    std::erase_if(used, [&](std::size_t column) { return !rows.uses(column); });
    for (std::size_t row = 0; row < rows.count; ++row) {
      if (row == 0 || begins_key(rows, row)) key_ = lake::key_of(rows, row);
      at_ms_ = rows.cell(lake::fixed::event_time, row).value_or(-1000) / 1000;
      for (const std::size_t column : used) visit_cell(archive_.columns()[column], rows.columns[column], row);
      visit_misfits(rows, row);
    }
  }

  static bool begins_key(const lake::Rows& rows, std::size_t row) {
    return rows.cell(lake::fixed::device, row) != rows.cell(lake::fixed::device, row - 1) ||
           rows.cell(lake::fixed::site, row) != rows.cell(lake::fixed::site, row - 1);
  }

  void visit_cell(const lake::Column& column, const lake::Cells& cells, std::size_t row) {
    const auto cell = cells.at(row);
    if (!cell) return;
    switch (column.type) {
      case lake::Type::number: return emit(column.field, std::bit_cast<double>(*cell), json::Kind::number);
      case lake::Type::integer: return emit(column.field, static_cast<double>(*cell), json::Kind::number);
      case lake::Type::boolean: return emit(column.field, static_cast<double>(*cell), json::Kind::boolean);
      case lake::Type::text: return visit_text(column.field, cells.text(*cell));
      case lake::Type::json:
        json_.clear(cells.text(*cell).size(), 1);
        return visit_value(column.field, {json::Kind::nested, cells.text(*cell), cells.text(*cell)});
      default: return;
    }
  }

  // Of two fields with one name, the column has the one that counts.
  void visit_misfits(const lake::Rows& rows, std::size_t row) {
    const auto cell = rows.cell(lake::fixed::misfits, row);
    if (!cell) return;
    const std::string_view object = rows.columns[lake::fixed::misfits].text(*cell);
    json_.clear(object.size(), 1);
    for (const json::Field& member : members_of(object)) {
      const auto replaces = [&](std::size_t column) {
        return archive_.columns()[column].field == member.name && rows.cell(column, row);
      };
      if (std::ranges::none_of(of_fields_, replaces)) visit_value(std::string(member.name), member.value);
    }
  }

  std::vector<json::Field> members_of(std::string_view object) {
    std::vector<json::Field> members = json::Object(json_, object).fields();
    json::take_repeated(members);
    return members;
  }

  void visit_text(std::string_view field, std::string_view written) const {
    if (numerals_ == Numerals::skipped) return;
    if (const auto number = text::to_number<double>(written)) emit(field, *number, json::Kind::number);
  }

  void visit_value(const std::string& field, const json::Value& value) {
    if (value.kind == json::Kind::string) return visit_text(field, value.text);
    if (value.kind == json::Kind::boolean) return emit(field, value.raw == "true" ? 1 : 0, value.kind);
    if (const auto number = text::to_number<double>(value.raw)) return emit(field, *number, value.kind);
    if (!value.raw.starts_with('{') || !leads_to_wanted(field)) return;
    for (const json::Field& member : members_of(value.raw))
      visit_value(field + '.' + std::string(member.name), member.value);
  }

  void emit(std::string_view field, double value, json::Kind kind) const {
    if (is_wanted(field)) visit_({key_, field, at_ms_, value, kind == json::Kind::boolean});
  }

  const Archive& archive_;
  const std::vector<std::string>& fields_;
  const Visit& visit_;
  const Numerals numerals_;
  std::vector<std::size_t> of_fields_;  // The columns that may hold a wanted field.
  json::Reader json_;
  std::string key_;  // This and the time are those of the row that is being visited.
  std::int64_t at_ms_ = 0;
};

}  // namespace

Status visit_numbers(const Archive& archive, const std::vector<std::string>& fields,
                     const std::function<void(const ArchivedNumber&)>& visit, Numerals numerals) {
  NumberReader reader(archive, fields, visit, numerals);
  for (const lake::DataFile& file : archive.files()) TRY(reader.read(file));
  return Ok{};
}

}  // namespace edgelog::ops
