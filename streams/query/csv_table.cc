#include "streams/query/csv_table.h"

#include <fmt/format.h>
#include <algorithm>

#include <optional>

#include "common/csv/advice.h"
#include "common/csv/number.h"
#include "common/csv/table_file.h"
#include "common/csv/unit.h"
#include "common/text/strings.h"
#include "streams/query/cells.h"
#include "streams/query/decoder.h"

namespace edgelog::streams {
namespace {

// As text, TRUE would be false to SQLite.
Status add_csv_boolean(std::string_view cell, const Field& field, std::string& row) {
  const std::string word = text::lower_case(cell);
  const bool yes = word == "true" || word == "yes" || word == "1";
  if (!yes && word != "false" && word != "no" && word != "0")
    return Error{
        Code::invalid,
        fmt::format(
            R"(column {}: expected true, false, yes, no, 1 or 0, got {}; correct it, or declare the column as "text")",
            field.name, cell)};
  add_cell(row, std::int64_t{yes});
  return Ok{};
}

bool marks_fraction(char c) { return c == '.' || c == 'e' || c == 'E'; }

// Sees all cells of a column once to learn its type and decimal sign, then converts them.
class CsvColumn {
 public:
  explicit CsvColumn(csv::Decimal decimal) : numbers_(decimal) {}

  void survey(std::string_view cell) {
    const csv::Reading reading = numbers_.read(cell, number_);
    if (reading == csv::Reading::blank) return;
    if (reading == csv::Reading::other) return survey_text(cell);
    // Room 007 and the telephone number +4930123456 are names.
    const bool whole = std::ranges::none_of(cell, [](char c) { return c == '.' || c == ','; });
    const bool code =
        whole && ((cell[0] == '0' && cell.size() > 1) || (cell[0] == '+' && cell.size() > 6) || cell.size() > 18);
    has_codes_ |= code;
    if (code)
      ++texts_;
    else if (reading != csv::Reading::good || std::ranges::any_of(number_, marks_fraction))
      ++fractions_;
    else
      ++integers_;
  }

  // A few texts among numbers are typing errors, which convert() reports: as text, 21,5 would count as 21, and 9
  // would be more than 10.
  Type type() const {
    if (texts_ == 0 && csv::is_surely_unit(unit_) && !has_two_units_) return Type::number;
    const std::size_t texts = texts_ + with_unit_;
    if (fractions_ > 0 && fractions_ + integers_ > texts) return Type::number;
    return !has_codes_ && integers_ > texts ? Type::integer : Type::text;
  }

  Status convert(std::string_view cell, const Field& field, std::string& row) {
    if (field.type == Type::boolean && !cell.empty()) return add_csv_boolean(cell, field, row);
    if (field.type != Type::number && field.type != Type::integer && !cell.empty()) {
      add_cell(row, cell);
      return Ok{};
    }
    const bool drops_unit = with_unit_ > 0 && !has_two_units_ && csv::is_surely_unit(unit_);
    const csv::Reading reading = numbers_.read(drops_unit ? csv::split_unit(cell).first : cell, number_);
    if (reading == csv::Reading::blank) row += Cell::is_null;
    if (reading == csv::Reading::blank || (reading == csv::Reading::good && add_number(row, number_))) return Ok{};
    if (reading == csv::Reading::undecided)
      return Error{Code::invalid, fmt::format(R"(column {}: {} has two readings; give the table decimal = "." or ",")",
                                              field.name, cell)};
    return Error{
        Code::invalid,
        fmt::format(
            R"(column {0}: expected a number like the others, got {1}; correct it, or give the table fields = {{ "{0}" = "text" }})",
            field.name, cell)};
  }

 private:
  // "1.250,5 kWh" is a number if no cell has another unit.
  void survey_text(std::string_view cell) {
    const auto [digits, unit] = csv::split_unit(cell);
    const csv::Reading reading = unit.empty() ? csv::Reading::other : numbers_.read(digits, number_);
    if (reading == csv::Reading::other || reading == csv::Reading::blank) return void(++texts_);
    has_two_units_ |= with_unit_++ > 0 && unit != unit_;
    unit_ = unit;
  }

  csv::NumberColumn numbers_;
  std::string_view unit_;  // static text
  std::string number_;
  std::size_t texts_ = 0, fractions_ = 0, integers_ = 0, with_unit_ = 0;
  bool has_codes_ = false, has_two_units_ = false;
};

template <class Take>
Status each_csv_row(csv::TableFile& file, Take take) {
  for (auto more = file.next(); !more || *more; more = file.next()) {
    // The reader's hint names a setting of replays.
    if (!more) return csv::without(csv::bad_rows_advice, more.error());
    if (const Status status = take(file.cells()); !status)
      return Error{status.error().code, file.place() + ": " + status.error().what};
  }
  return Ok{};
}

std::vector<Field> csv_fields(const TableSpec& spec, const std::vector<std::string>& names,
                              const std::vector<CsvColumn>& columns) {
  std::vector<Field> fields;
  for (std::size_t i = 0; i < names.size(); ++i)
    fields.push_back(
        {names[i].empty() ? fmt::format("column_{}", i + 1) : names[i], i == 0 ? Type::text : columns[i].type()});
  for (const Field& declared : spec.fields)
    if (const auto index = csv::find_column(names, declared.name)) fields[*index] = declared;
  return fields;
}

// For a column that the table does not declare. Returns what the query's author should know.
Result<std::string> settle_field(Field& field, DateColumn& dates, std::string_view order) {
  if (dates.has_needed_dates()) field.type = Type::text;
  if (field.type == Type::integer) field.guess = Field::Guess::whole_numbers;
  if (field.type != Type::text) return std::string();
  if (dates.has_dates()) field.guess = Field::Guess::dates;
  return dates.decide(order, field.name);
}

}  // namespace

Status read_csv(const TableSpec& spec, const std::function<DateUse(std::string_view column)>& use_of,
                const std::function<Status(const std::vector<Field>&)>& begin,
                const std::function<Status(std::string_view cells)>& add, std::string& doubt,
                const std::shared_ptr<const std::string>& bytes) {
  std::optional<text::Encoding> encoding;
  if (!spec.encoding.empty()) {
    auto named = TAKE(text::Encoding::named(spec.encoding));
    encoding.emplace(std::move(named));
  }
  csv::Form form;
  form.delimiter = ',';
  form.short_rows = true;
  for (const Field& field : spec.fields) form.wanted.push_back(field.name);
  const auto open = [&] { return csv::TableFile::open({spec.file, bytes}, form, encoding ? &*encoding : nullptr); };
  auto first = TAKE(open());
  auto second = open();
  if (!second || first.columns() != second->columns()) return Error{Code::io, spec.file + " changed while it was read"};

  const csv::Decimal declared = spec.decimal == "," ? csv::Decimal::comma : csv::Decimal::point;
  std::vector columns(first.columns().size(), CsvColumn(spec.decimal.empty() ? csv::Decimal::unknown : declared));
  std::vector<DateColumn> dates;
  for (const Field& field : csv_fields(spec, first.columns(), columns)) dates.emplace_back(use_of(field.name));
  TRY(each_csv_row(first, [&](const auto& cells) -> Status {
    for (std::size_t i = 0; i < cells.size(); ++i) {
      columns[i].survey(cells[i]);
      dates[i].survey(cells[i]);
    }
    return Ok{};
  }));
  std::vector<Field> fields = csv_fields(spec, first.columns(), columns);
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const bool is_declared = std::ranges::count(spec.fields, fields[i].name, &Field::name) > 0;
    if (is_declared) continue;
    const auto remark = TAKE(settle_field(fields[i], dates[i], spec.dates));
    if (!remark.empty()) doubt = spec.place + ": " + remark;
  }
  TRY(begin(fields));
  std::string row;
  return each_csv_row(*second, [&](const auto& cells) -> Status {
    row.clear();
    for (std::size_t i = 0; i < cells.size(); ++i)
      TRY(dates[i].converts() && !cells[i].empty() ? dates[i].convert(cells[i], fields[i].name, row)
                                                   : columns[i].convert(cells[i], fields[i], row));
    return add(row);
  });
}

}  // namespace edgelog::streams
