#pragma once
// Where a delimited file's table begins, and how its cells are separated, from the file's first lines. Spreadsheets
// and portals put titles, details and empty rows above the header, and write semicolons or tabs where commas were
// expected. The columns that the profile names decide: a row that has all of them is the header.
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/csv/cells.h"

namespace edgelog::csv {

inline constexpr std::size_t sample_lines = 64, sample_bytes = 1 << 20;

struct Form {                        // what the profile says
  char delimiter = '\t';             // tried first; tabs come without quotes, unless a spreadsheet wrote the file
  bool header = true;                // the file names its columns
  std::vector<std::string> columns;  // their names, where it does not
  std::vector<std::string> wanted;   // columns that must be there
  bool short_rows = false;           // a row may omit its last cells, which are then empty
};

struct Layout {
  Dialect dialect;
  std::vector<std::string> columns;
  std::size_t first_row = 0;  // index of the line at which the rows begin
  std::string problem;        // why there is no layout: with the line it is about, from 1; 0: the whole file
  std::size_t problem_line = 0;
  bool short_rows = false;  // as in Form
};

// `lines`: the first ones, at most sample_lines; fewer where they have more than sample_bytes. `spreadsheet`: the file
// is UTF-16, which only spreadsheets write.
Layout find_layout(std::span<const std::string> lines, const Form& form, bool spreadsheet);

// The place of a column: its exact name, or the only one that differs in letter case and spaces alone.
std::optional<std::size_t> find_column(std::span<const std::string> columns, std::string_view name);

}  // namespace edgelog::csv
