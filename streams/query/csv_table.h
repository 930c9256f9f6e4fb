#pragma once
// A CSV file as typed rows. The first column is the key, and text. Another column is numeric if most of its cells are.
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "streams/query/csv_dates.h"
#include "streams/query/query.h"

namespace edgelog::streams {

// Calls `begin` with the columns, then `add` with the packed cells of each row. Errors name file and line.
// `doubt` receives a remark on how the SELECT uses a column of dates. `bytes` stand in for the file.
Status read_csv(const TableSpec& spec, const std::function<DateUse(std::string_view column)>& use_of,
                const std::function<Status(const std::vector<Field>&)>& begin,
                const std::function<Status(std::string_view cells)>& add, std::string& doubt,
                const std::shared_ptr<const std::string>& bytes = nullptr);

}  // namespace edgelog::streams
