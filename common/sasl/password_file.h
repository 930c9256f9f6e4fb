#pragma once
// The password files that mosquitto_passwd writes: a line USER:HASH for each user. A hash is $6$SALT$DIGEST (SHA-512),
// $7$ITERATIONS$SALT$DIGEST (PBKDF2) or $argon2id$... A comment begins with '#'. Any thread.
#include <map>
#include <string>
#include <string_view>

namespace edgelog::sasl {

struct PasswordFile {
  std::map<std::string, std::string, std::less<>> hashes;  // by user; only the usable ones
  // About the first unusable line, as "LINE: expected ...". It never quotes the line, which may hold a password.
  std::string problem;

  static PasswordFile parse(std::string_view text);
};

// May take a second, and as much memory as an Argon2 hash names.
bool is_password_of(std::string_view hash, std::string_view password);

// `text` as UTF-8, with this user's line replaced or added. The hash is a fast one, so the password must be random.
std::string with_random_password(std::string_view text, std::string_view user, std::string_view password);

}  // namespace edgelog::sasl
