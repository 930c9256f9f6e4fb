#pragma once
// A document for a site, signed with the key of the CA that the site trusts already:
//
//   edgelog signed 1 SIGNATURE\nDOCUMENT
//
// The signature, in base 64, covers the words before it and the document. No certificate or TLS message begins with
// those words, so neither can be passed off as a document, nor a document as one of them.
#include <optional>
#include <string>
#include <string_view>

#include "common/enrol/pki.h"

namespace edgelog::enrol {

std::string sign_document(const Key& authority, std::string_view document);
// Nothing unless this very key signed it: a key that the CA has only certified, such as Mosquitto's, does not count.
std::optional<std::string_view> verified_document(const Key& authority, std::string_view signed_text);
// For what was verified before, or is only shown.
std::string_view unverified_document(std::string_view signed_text);

}  // namespace edgelog::enrol
