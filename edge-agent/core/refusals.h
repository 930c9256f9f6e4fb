#pragma once
// The reasons for refusing an event on which an input acts. Senders and logs see these words.

namespace edgelog::refusals {

inline constexpr const char* event_too_large = "larger than the limit for an event";
inline constexpr const char* larger_than_stream = "larger than its stream may be";
inline constexpr const char* no_valid_stream = "no valid stream";
inline constexpr const char* no_device_name = "no device name";

}  // namespace edgelog::refusals
