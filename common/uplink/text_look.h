#pragma once
// A gateway up to 0.10 does not see batches whose edgelog.origin is text, so its look would make the agent send their
// events again. It also drops a LookRequest with further bytes. An agent that has written text therefore appends this
// one, and only a gateway that reads both forms answers.
#include <cstddef>

namespace edgelog::uplink {

inline constexpr std::byte text_look_tag{'T'};

}  // namespace edgelog::uplink
