#include "common/text/base64.h"

#include <openssl/evp.h>

#include <algorithm>
#include <climits>

#include "common/base/assert.h"

namespace edgelog::text {

std::string base64(Bytes bytes) {
  ASSERT(bytes.size() <= INT_MAX / 4 * 3);
  std::string out((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL adds a NUL
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(out.data()), reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  out.pop_back();
  return out;
}

std::string base64url(Bytes bytes) {
  std::string out = base64(bytes);
  std::ranges::replace(out, '+', '-');
  std::ranges::replace(out, '/', '_');
  std::erase(out, '=');
  return out;
}

// OpenSSL skips white space around the text, takes padding anywhere, and decodes it as zeros.
std::optional<std::string> from_base64(std::string_view encoded) {
  const std::size_t padding = encoded.size() - std::min(encoded.find('='), encoded.size());
  if (encoded.size() % 4 != 0 || encoded.size() > INT_MAX || padding > 2 || (padding > 0 && encoded.back() != '='))
    return std::nullopt;
  if (encoded.empty()) return std::string();
  std::string bytes(encoded.size() / 4 * 3, '\0');
  const int size =
      EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                      reinterpret_cast<const unsigned char*>(encoded.data()), static_cast<int>(encoded.size()));
  if (size != std::ssize(bytes)) return std::nullopt;
  bytes.resize(bytes.size() - padding);
  return bytes;
}

}  // namespace edgelog::text
