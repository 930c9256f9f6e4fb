#pragma once
// What each column is for, by its role and the flags. Formats without a header may bring new columns in any row.
#include <optional>

#include "cli/import/file/field.h"
#include "cli/import/file/roles.h"
#include "common/meter/fields.h"

namespace edgelog::ops::importing {

struct Column {
  std::string name;
  std::size_t time_part = SIZE_MAX, device_part = SIZE_MAX;
  bool names_field = false, has_named_value = false;  // the two columns of Roles::field_from
  std::vector<std::string> patterns = {};             // of --where; a row needs one of them
  std::optional<Field> field = {};
  bool is_secret = false;
  const meter::Quantity* quantity = nullptr;  // if its field is a meter's
  bool is_temperature = false;
  std::string undecided = {};  // the first cell of this pass whose decimal sign was unknown, with its place

  bool has_amounts() const { return quantity && field && field->name() == quantity->interval; }
};

class Columns {
 public:
  static constexpr std::size_t columns_max = 10'000;
  // Both outlive it.
  Columns(const FileOptions& options, const Roles& roles) : options_(options), roles_(roles) {}
  // Call it first.
  Status read_flags();

  // `position` is the cell's in its row. Null: there are too many columns.
  Column* of_cell(std::size_t position, std::string_view name) {
    return position < last_row_.size() && last_row_[position]->name == name ? last_row_[position]
                                                                            : find(position, name);
  }
  // The column that a cell of Roles::field_from stands for.
  Column* of_named_value(std::string_view name);
  const std::vector<Column*>& all() const { return all_; }
  const std::string& constants() const { return constants_.fields; }
  std::size_t conditions() const { return conditions_; }

  // After a pass. Fails if a flag has met no column, or two columns have one field.
  Status check() const;

 private:
  using ByName = std::map<std::string, Column, std::less<>>;
  Column* find(std::size_t position, std::string_view name);
  Column* add(ByName& to, std::string_view name);
  bool is_among(const std::vector<std::string>& given, const std::string& name);
  void give_field(Column& column, bool is_named_value);
  void give_stored_field(Column& column, const std::set<json::Kind>& kinds) const;

  const FileOptions& options_;
  const Roles& roles_;
  std::vector<FieldRule> rules_;
  csv::Decimal decimal_ = csv::Decimal::unknown;
  EventMembers constants_;
  std::size_t conditions_ = 0;  // the columns that --where names
  ByName columns_, named_values_;
  std::vector<Column*> all_, last_row_;
  std::map<std::string, std::string> unmet_;  // the flag of each column that was named and has not occurred
};

}  // namespace edgelog::ops::importing
