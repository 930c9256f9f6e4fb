#pragma once
// Computes the hidden columns behind consumption() and consumption_in_doubt().

#include <span>
#include "common/meter/counter.h"
#include "streams/engine/stored_row.h"

namespace edgelog::streams {

// Gives the recorded replacements of the meter that has this key and this declared field.
using FindReplacements =
    std::function<std::span<const meter::Replacement>(const Source&, std::string_view key, std::size_t field)>;

// The number in a declared field; nothing if it has none.
std::optional<double> counter_reading(const StoredRow& row, std::size_t field);

// Appends the two columns of one counter.
void add_step_cells(std::string& cells, const meter::Step& step);

// Takes the sorted rows of one key, and passes on those from `window` on with their columns. `doubts` counts the steps
// in doubt. `find` may be empty.
Status pass_on_with_counters(const Source& source, std::span<const StoredRow> rows, Millis window,
                             const FindReplacements& find, const TakeRow& take, std::uint64_t& doubts);

}  // namespace edgelog::streams
