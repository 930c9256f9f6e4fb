#pragma once
// What both sides of SCRAM compute (RFC 5802, section 3), with OpenSSL. Strings hold raw bytes.
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace edgelog::sasl {

enum class Scram : std::int8_t { sha256 = 1, sha512 = 2 };  // Kafka's numbers
inline constexpr std::array scram_mechanisms{Scram::sha256, Scram::sha512};

// Kafka's limits. Fewer would make a password easy to crack, more would stall whoever checks it.
inline constexpr std::int32_t iterations_min = 4096, iterations_max = 16'384;

std::string_view name_of(Scram scram);
std::optional<Scram> scram_named(std::string_view name);
std::optional<Scram> scram_numbered(std::int8_t number);
std::size_t key_bytes(Scram scram);

// What a server keeps of a password. It does not suffice to log in.
struct Verifier {
  std::string salt;
  std::int32_t iterations = iterations_min;
  std::string stored_key, server_key;
  bool operator==(const Verifier&) const = default;
};

// Takes milliseconds.
std::string salted_password(Scram scram, std::string_view password, std::string_view salt, std::int32_t iterations);
Verifier make_verifier(Scram scram, std::string_view salted, std::string_view salt, std::int32_t iterations);

std::string hmac(Scram scram, std::string_view key, std::string_view data);
std::string digest(Scram scram, std::string_view data);
std::string exclusive_or(std::string a, std::string_view b);  // of equal sizes
bool same_secret(std::string_view a, std::string_view b);     // in constant time
std::string random_bytes(std::size_t count);                  // from the system's random source
std::string fresh_nonce();

// Takes "NAME=VALUE," off the front of a message, and gives VALUE. Empty if another name is there.
std::string_view take_attribute(std::string_view& message, std::string_view name);

}  // namespace edgelog::sasl
