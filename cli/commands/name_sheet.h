#pragma once
// Reads devices' names and rooms from a file with the columns of `edgelog device list --csv`.
#include <map>
#include <string>

#include "common/base/result.h"
#include "ops/devices/names.h"

namespace edgelog::ops::cli {

struct NameSheetRow {
  std::string place;  // FILE:LINE
  DeviceName given;   // An empty cell changes nothing.
  std::string site = {};
};

// By SITE/DEVICE. It leaves out the rows that have neither a name nor a room. `encoding` may be empty.
Result<std::map<std::string, NameSheetRow>> read_name_sheet(const std::string& path, const std::string& encoding);

// Fails unless the text can be a name or a room. `what` begins the error.
Status check_name_text(std::string_view text, std::string_view what);

}  // namespace edgelog::ops::cli
