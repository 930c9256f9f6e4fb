#pragma once
// What a dead letter keeps of a refused message. JSON loses only its secrets and stays valid, and an element of a list
// keeps the payload around that list, so that a corrected mapping can read the letter again. Pure.
#include <string>
#include <string_view>

#include "edge-agent/mapping/translator.h"

namespace edgelog::agent {

struct LetterPayload {
  std::string bytes;            // UTF-8, unless the message is binary or does not fit its encoding
  std::size_t whole_bytes = 0;  // It is more than their size only if they are cut off.
};

LetterPayload letter_payload(const Mapping& mapping, std::string_view topic, const Translated& message);

}  // namespace edgelog::agent
