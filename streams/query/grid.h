#pragma once
// The windows of a running query, for a command that has only its checkpoints.
#include <string>
#include <string_view>

#include "streams/core/windows.h"

namespace edgelog::streams {

struct GridParts {
  std::string lengths;
  std::string zones;  // with commas; UTC if the grid names none
};
GridParts parts_of_grid(std::string_view grid);

// Takes Query::grid. Gives no windows for "none", nor for a zone that this machine does not know.
Windows windows_of_grid(std::string_view grid);

}  // namespace edgelog::streams
