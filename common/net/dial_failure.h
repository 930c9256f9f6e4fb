#pragma once
// Why a direct connection could not be opened. A link passes on only the text of its reason, so dialer.cc, which writes
// that text, also reads the cause from it.
#include <string_view>

namespace edgelog::io {

enum class DialFailure : unsigned char { unresolved, refused, timed_out, unreachable, other };

DialFailure dial_failure(std::string_view reason);

}  // namespace edgelog::io
