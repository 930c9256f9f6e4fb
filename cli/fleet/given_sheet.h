#pragma once
// A CSV file that a person has saved from a spreadsheet, and given to a command. All errors have Code::invalid.
#include <functional>
#include <optional>

#include "common/csv/table_file.h"

namespace edgelog::ops::cli {

struct GivenSheet {
  std::string path;
  std::optional<std::string> encoding =
      {};  // The command's --encoding, which may be empty. Nothing: it has no such flag.
};

// Finds the header by the `wanted` columns, and lets `read` take the rows.
Status read_sheet(const GivenSheet& sheet, std::vector<std::string> wanted,
                  const std::function<Status(csv::TableFile&)>& read);

// Our exports put an apostrophe before each text that a spreadsheet could take for a formula.
std::string without_formula_guards(std::string_view cell);

}  // namespace edgelog::ops::cli
