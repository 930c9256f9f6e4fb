#include "streams/ask/lake_hiding.h"

#include <algorithm>

#include "common/text/strings.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"

namespace edgelog::streams {
namespace {

using ColumnList = std::vector<std::size_t>;

ColumnList columns_of_field(const lake::Columns& columns, std::string_view lower_case) {
  ColumnList found;
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (!columns[i].nested && text::lower_case(columns[i].field) == lower_case) found.push_back(i);
  return found;
}

class FieldSearch {
 public:
  FieldSearch(const ops::Archive& archive, const NamedSites& named, std::string_view field)
      : archive_(archive),
        sites_(named),
        of_field_(columns_of_field(archive.columns(), field)),
        of_site_(columns_of_field(archive.columns(), "site")),
        needed_{lake::fixed::site, lake::fixed::device} {
    for (const std::size_t column : of_field_) needed_.push_back(column);
    for (const std::size_t column : of_site_) needed_.push_back(column);
  }

  Result<bool> in_named_sites() const { return run(&FieldSearch::is_of_named_site); }
  Result<bool> in_overruled_rows() const { return run(&FieldSearch::is_overruled); }

 private:
  using Test = bool (FieldSearch::*)(const lake::Rows& rows, std::size_t row) const;

  Result<bool> run(Test test) const {
    for (const lake::DataFile& file : archive_.files()) {
      const auto pieces = TAKE(archive_.pieces(file));
      for (const lake::Piece& piece : pieces)
        if (auto found = is_in(piece, test); !found || *found) return found;
    }
    return false;
  }

  Result<bool> is_in(const lake::Piece& piece, Test test) const {
    if (std::ranges::none_of(of_field_, [&](std::size_t column) { return piece.has_cells(column); })) return false;
    const auto rows = TAKE(archive_.read(piece, needed_));
    const auto counts = [&](std::size_t row) { return (this->*test)(rows, row); };
    return std::ranges::any_of(of_field_, [&](std::size_t column) {
      return rows.uses(column) && std::ranges::any_of(rows.columns[column].rows, counts);
    });
  }

  // As Portion decides it for a record.
  bool is_of_named_site(const lake::Rows& rows, std::size_t row) const {
    if (sites_.has(lake::key_of(rows, row))) return true;
    if (!sites_.by_column || rows.cell(lake::fixed::site, row)) return false;
    return std::ranges::any_of(of_site_, [&](std::size_t column) {
      const auto cell = rows.cell(column, row);
      return cell &&
             (archive_.columns()[column].type != lake::Type::text || sites_.has(rows.columns[column].text(*cell)));
    });
  }

  bool is_overruled(const lake::Rows& rows, std::size_t row) const {
    const auto is_named = [&](std::size_t column) {
      const auto cell = rows.cell(column, row);
      return cell && archive_.columns()[column].type == lake::Type::text &&
             sites_.has(rows.columns[column].text(*cell));
    };
    return rows.cell(lake::fixed::site, row) && std::ranges::any_of(of_site_, is_named) &&
           !sites_.has(lake::key_of(rows, row));
  }

  const ops::Archive& archive_;
  const NamedSites& sites_;
  ColumnList of_field_, of_site_, needed_;
};

}  // namespace

Result<bool> has_hiding_field(const lake::Columns& columns, const Scope& scope, Range asked, const OpenHistory& open) {
  for (const std::string& name : scope.columns) {
    if (columns_of_field(columns, name).empty()) continue;
    // With a time of its own, a row of any period may meet the WHERE.
    const auto history = TAKE(open({.sites = scope.sites, .read = name == "device" ? scope.read : asked}));
    if (!history.archive().has_table()) return true;  // The lake has just gone, and the next read says so.
    if (auto found = FieldSearch(history.archive(), scope.sites, name).in_named_sites(); !found || *found) return found;
  }
  return false;
}

Result<bool> has_overruled_site(const ops::Archive& archive, const NamedSites& sites) {
  if (columns_of_field(archive.columns(), "site").empty()) return false;
  return FieldSearch(archive, sites, "site").in_overruled_rows();
}

}  // namespace edgelog::streams
