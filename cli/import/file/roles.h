#pragma once
// Which columns have the time and the device: what the flags say, or else what the first rows suggest.
#include "cli/import/file/rows.h"
#include "cli/import/file/times.h"

namespace edgelog::ops::importing {

// Columns are spelled as in the file.
struct Roles {
  std::vector<std::string> time, device;
  std::string name;                           // the one device of the file, or what the names of its devices begin with
  bool wide = false;                          // Each other column is a device.
  std::string field_from;                     // Its cell names the field of the row's `value`.
  bool has_one_reading = true;                // The file does not have both of the columns `state` and `value`.
  std::vector<TimeForm> time_forms = {};      // one for each of `time`, or none
  bool is_utc = false;                        // The header says so.
  std::vector<std::string> other_times = {};  // such as the end of a period, which is no meter of a wide table
  bool is_named_by_file = false;
  std::vector<std::string> gpio_pins = {};  // columns named pin whose first cells are too short for a PIN
};

// Reads some of the rows. An error names the flag that helps.
Result<Roles> find_roles(Rows& rows, const FileOptions& options);

// Whether the column of a flag, which may have *, means this column of the file.
bool means_column(std::string_view given, std::string_view column);

}  // namespace edgelog::ops::importing
