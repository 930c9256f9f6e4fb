#pragma once
// JSON numbers as longs and doubles, only where no digit is lost. The texts must be JSON numbers.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace edgelog::lake {

// Nothing unless the double gives back every digit that was written: 0.1 does, 9007199254740993 does not.
std::optional<double> exact_double(std::string_view number);
// 21, 21.0 and 2.1e1 are whole.
std::optional<std::int64_t> exact_long(std::string_view number);

// One spelling for all ways to write a number.
std::string plain_number(double number);
std::string plain_number(std::string_view number);

}  // namespace edgelog::lake
