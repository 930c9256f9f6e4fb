#pragma once
// The remedies that a table's errors end with. A caller that lacks the setting takes its remedy off again.
#include <string_view>

#include "common/base/result.h"

namespace edgelog::csv {

inline constexpr std::string_view bad_rows_advice = "; bad_rows = \"skip\" leaves such rows out";
inline constexpr std::string_view encoding_advice = ", or name its `encoding`";

inline Error without(std::string_view advice, const Error& error) {
  return {error.code, error.what.substr(0, error.what.rfind(advice))};
}

}  // namespace edgelog::csv
