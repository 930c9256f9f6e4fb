#pragma once
// A restored server's settings name the original's machines, and its logins work there. Until the take-over, the file
// that pauses it (common/worker/pause.h) therefore lists those hosts, and no program of ours connects to them.
#include <cstdint>
#include <string>
#include <string_view>

namespace edgelog::io {

// Each begins a line of that file, and is followed by a host.
inline constexpr std::string_view own_host_mark = "own ", other_host_mark = "other ";

enum class RestoredHost : std::uint8_t {
  none,
  own,    // The restored server's name or address stands for this machine.
  other,  // Another server of its cluster must not be reached.
};
RestoredHost restored_host(std::string_view host);

std::string refusal_in_rehearsal(std::string_view host);

}  // namespace edgelog::io
