#pragma once
// A row of a delimited file as cells. With quotes as RFC 4180 has them, where the dialect has quotes.
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::csv {

struct Dialect {
  char delimiter = '\t';
  bool quotes = false;
};

struct Cells {
  std::vector<std::string_view> at;  // trimmed; views of the row or of `unquoted`
  std::string unquoted;
  bool blank() const;
};

// True if the row continues in the next line: a quoted cell has a line break. `open`: what this gave for the line
// before, if that belongs to the same row.
bool quote_is_open(std::string_view line, Dialect dialect, bool open = false);
void split(std::string_view row, Dialect dialect, Cells& cells);

}  // namespace edgelog::csv
