#pragma once
// Tells a state that changed while a subscriber was away from an old retained message. For each topic it notes two
// digests: of the message that the server retains, and of the last one that came. A snapshot is news if it is neither.
// Pure.
#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/bytes.h"
#include "edge-agent/mapping/input_notes.h"

namespace edgelog::agent {

// How a subscriber has got a message.
enum class Arrival : std::uint8_t {
  snapshot,        // the server had retained it, and sent it because of a SUBSCRIBE
  retained,        // it is new, and the server retains it
  passing,         // it is new, and the server does not retain it
  maybe_retained,  // it is new, and the server does not say more
};

inline constexpr std::size_t retained_topics_max = 50'000;

struct RetainedVerdict {
  bool old = false;    // it is no event
  std::string entry;   // for the notes, once the message is dealt with; empty: nothing changes
  bool first = false;  // it is old, and the first that the input sees on its topic
};

// `subscriptions` is a digest of whatever decides which topics the input gets.
RetainedVerdict judge_arrival(const InputNotes& notes, std::string_view topic, Bytes payload, Arrival arrival,
                              std::uint64_t subscriptions);
// The entry which says that all snapshots of these subscriptions have come. From then on, a snapshot on a topic without
// a note is news too. Empty if the notes say so already.
std::string snapshots_complete(const InputNotes& notes, std::uint64_t subscriptions);

}  // namespace edgelog::agent
