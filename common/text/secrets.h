#pragma once
// The names under which devices of any make send passwords, door codes, tokens and keys. Neither the mappings nor the
// import store them. In a pattern, `*` stands for any text and `#` for a digit, and the case of ASCII letters does not
// matter. A pattern that ends with a colon names only fields, and no level of an MQTT topic.
#include <algorithm>
#include <array>
#include <string_view>

#include "common/text/numbers.h"
#include "common/text/wildcard.h"

namespace edgelog::text {

// Words such as `code`, `key` and `pin` are secrets for one maker and harmless for the next, so they are not here.
inline constexpr std::array common_secrets{
    // Logins. A topic's level may be a name that somebody chose, such as "Password safe", so it must fit more closely.
    "*password*:", "*passwd*:", "*password", "*password#", "*password_#", "*_password_*", "*passwd", "*passphrase",
    "*pwd:", "*secret:", "*secret_key", "*secretkey", "ha1:", "*access_token", "*accesstoken", "*auth_token",
    "*authtoken", "*api_key", "*apikey",
    // What opens a door or disarms an alarm.
    "*pin_code", "*pincode", "*passcode", "*alarm_code", "*action_code", "*admin_code", "*user_code", "*master_code",
    "pairing_code*", "qrcode*:",
    // Keys of radio networks.
    "*appkey*", "app_key", "app_s_key", "appskey", "nwk_key", "*nwk_s_*key", "nwkskey", "aeskey", "network_key"};

constexpr char ascii_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

inline bool fits_pattern(std::string_view pattern, std::string_view text) {
  return matches_wildcards(pattern, text, [](char wanted, char found) {
    return wanted == '#' ? is_digit(found) : ascii_lower(wanted) == ascii_lower(found);
  });
}

constexpr std::string_view field_pattern(std::string_view secret) {
  return secret.ends_with(':') ? secret.substr(0, secret.size() - 1) : secret;
}

// Each pattern has one of these. Every field of every message is tested, and few have any.
inline constexpr std::array<std::string_view, 7> secret_stems{"pass", "pwd", "secret", "ha1", "token", "key", "code"};

constexpr bool has_secret_stem(std::string_view name) {
  for (; name.size() >= 3; name.remove_prefix(1))
    for (const std::string_view stem : secret_stems)
      if (ascii_lower(name.front()) == stem.front() &&
          std::ranges::equal(name.substr(0, stem.size()), stem, {}, ascii_lower))
        return true;
  return false;
}
static_assert(std::ranges::all_of(common_secrets, has_secret_stem));

inline bool is_common_secret(std::string_view field) {
  return has_secret_stem(field) && std::ranges::any_of(common_secrets, [field](const char* one) {
           return fits_pattern(field_pattern(one), field);
         });
}

}  // namespace edgelog::text
