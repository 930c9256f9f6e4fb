#include "common/enrol/invitation.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "common/enrol/pki.h"
#include "common/text/strings.h"

namespace edgelog::enrol {
namespace {

constexpr std::string_view code_prefix = "el1-";
constexpr std::string_view base32_digits = "0123456789abcdefghjkmnpqrstvwxyz";  // Crockford's: no i, l, o or u
constexpr std::size_t secret_bytes = 16, check_bytes = 3;
constexpr std::size_t secret_at = 1 + fingerprint_bytes, address_at = secret_at + secret_bytes;

// Cuts a string of `from`-bit values into `to`-bit values, and drops the bits that are left over.
std::string regroup(std::string_view values, unsigned from, unsigned to) {
  std::string out;
  unsigned bits = 0, count = 0;
  for (const char value : values) {
    bits = bits << from | static_cast<unsigned char>(value);
    for (count += from; count >= to; count -= to) out += static_cast<char>(bits >> (count - to) & ((1U << to) - 1));
  }
  return out;
}

std::string check_of(std::string_view bytes) { return sha256(bytes).substr(0, check_bytes); }

}  // namespace

Invitation Invitation::make(Guest guest, Service service) {
  return {guest, std::move(service), random_bytes(secret_bytes)};
}

std::string Invitation::code() const {
  std::string bytes = static_cast<char>(guest) + service.ca_fingerprint + secret + service.address;
  bytes += check_of(bytes);
  std::string digits = regroup(bytes + '\0', 8, 5).substr(0, (bytes.size() * 8 + 4) / 5);
  for (char& digit : digits) digit = base32_digits[static_cast<std::size_t>(digit)];
  return "EL1-" + digits;
}

Result<Invitation> Invitation::from_code(std::string_view code, Guest expected) {
  std::string digits;
  for (const char c : code)
    if (const auto byte = static_cast<unsigned char>(c); std::isspace(byte) == 0)
      digits += static_cast<char>(std::tolower(byte));
  if (!digits.starts_with(code_prefix)) return Error{Code::invalid, "wrong code: expected one that begins with EL1-"};
  digits.erase(0, code_prefix.size());
  const Error mistyped{Code::invalid, "wrong code: it is mistyped or incomplete; copy all of it again"};
  if (digits.find_first_not_of(base32_digits) != std::string::npos) return mistyped;
  for (char& digit : digits) digit = static_cast<char>(base32_digits.find(digit));
  const std::string bytes = regroup(digits, 5, 8);
  if (bytes.size() <= address_at + check_bytes) return mistyped;
  const std::string body = bytes.substr(0, bytes.size() - check_bytes);
  if (!bytes.ends_with(check_of(body))) return mistyped;
  if (body[0] != static_cast<char>(expected))
    return Error{Code::invalid, expected == Guest::site
                                    ? "wrong code: it is for a server; get a site's with `edgelog agent invite NAME`"
                                    : "wrong code: it is for a site; use it there with `edgelog-agent enrol`"};
  return Invitation{
      expected, {body.substr(address_at), body.substr(1, fingerprint_bytes)}, body.substr(secret_at, secret_bytes)};
}

// The first byte makes it positive and gives all the same length.
std::string serial_of(std::string_view secret) { return "01" + text::hex(sha256(secret).substr(0, secret_bytes)); }

}  // namespace edgelog::enrol
