#pragma once
// How a site recognises a CA that has replaced its own (docs/internals/decisions/keys.md).
//
// A chain has the newest certificate first, and the key of each has signed the one before it.
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/enrol/pki.h"

namespace edgelog::enrol {

// In their order. Other parts of the text, such as a key, are skipped.
std::vector<Certificate> certificates_in(std::string_view pem);

// Whether the key with this fingerprint has signed the first certificate, by itself or through CAs that succeeded it.
bool descends_from(std::span<const Certificate> chain, const std::string& fingerprint);

// What a site signs with its own key, to say that it trusts this CA and would follow a successor.
inline std::string trust_statement(const std::string& hex_fingerprint) { return "edgelog trusts " + hex_fingerprint; }

}  // namespace edgelog::enrol
