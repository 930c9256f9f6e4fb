#pragma once
// Whom a certificate is for.
#include <string>

namespace edgelog::io {

// The common name of the first certificate in a PEM file; empty if there is none.
std::string certificate_name(const std::string& path);

}  // namespace edgelog::io
