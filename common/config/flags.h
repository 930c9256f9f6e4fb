#pragma once
// The command line, taken apart by CLI11, which is included in flags.cc only.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"

namespace edgelog::config {

struct FlagSpec {
  std::string key;
  std::string flag;        // "--uplink-host"
  bool is_switch = false;  // --flag alone means true; --flag=false is possible
  bool repeats = false;    // may be given several times, or with commas
};

struct Flags {
  std::string config_file;
  bool check = false, help = false, version = false, print_config = false, print_docs = false;
  std::vector<std::pair<std::string, std::string>> values;  // key, text; a list's texts joined by commas
  std::vector<std::pair<std::string, std::string>> each;    // the same, not joined
};

// "--dry-run", "--name=a b" and "-h", but not "-1h" or the comment "-- why" of SQL.
bool looks_like_flag(std::string_view word);

// A flag never takes another one as its value, since a script's empty variable would turn --dry-run into a name.
// Code::invalid with one sentence if it cannot be understood. Arguments that are no flags need `words`.
Result<Flags> parse_flags(const std::vector<FlagSpec>& specs, int argc, const char* const* argv,
                          std::vector<std::string>* words = nullptr);

}  // namespace edgelog::config
