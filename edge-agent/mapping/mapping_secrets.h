#pragma once
// Keeps what a mapping calls `secrets` out of events and dead letters. A secret is named by a pattern, in which `*`
// stands for any text and `#` for a digit; the case of ASCII letters does not matter. A pattern that ends with a
// colon names only fields, and no level of a topic. Pure.
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"

namespace edgelog::agent {

// Adds the names under which devices of any make send passwords, door codes, tokens and keys.
void add_common_secrets(std::vector<std::string>& secrets);

bool fits_any(const std::vector<std::string>& patterns, std::string_view text);

bool any_is_secret(const std::vector<std::string>& secrets, const std::vector<std::string>& names);

// Whether a level of the topic is the name of a secret, so that the payload is its value.
bool names_a_secret(const std::vector<std::string>& secrets, std::string_view topic);

// True if `json` has such members, at any depth; `out` is then `json` without them. It need not be valid.
bool remove_secrets(const std::vector<std::string>& secrets, std::string_view json, std::string& out);

// What a dead letter may show of a payload that could not be read: the part before the first name of a secret, and
// before any binary data, in which a secret could not be found.
Bytes before_secrets(const std::vector<std::string>& secrets, Bytes payload);

}  // namespace edgelog::agent
