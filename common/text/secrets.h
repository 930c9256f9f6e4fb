#pragma once
// The names under which devices of any make send passwords, door codes, tokens and keys. Neither the mappings nor the
// import store them. In a pattern, `*` stands for any text and `#` for a digit, and the case of ASCII letters does not
// matter. A pattern that ends with a colon names only fields, and no level of an MQTT topic.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "common/text/numbers.h"
#include "common/text/wildcard.h"

namespace edgelog::text {

// The words `code` and `key` are secrets for one maker and harmless for the next, so they are not here.
inline constexpr std::array common_secrets{
    // Logins. A topic's level may be a name that somebody chose, such as "Password safe", so it must fit more closely.
    "*password*:", "*passwd*:", "*password", "*password#", "*password_#", "*_password_*", "*passwd", "*passphrase",
    "*pwd:", "*secret:", "*secret_key", "*secretkey", "ha1:", "*access_token", "*accesstoken", "*auth_token",
    "*authtoken", "*api_key", "*apikey", "*api_token", "*apitoken", "*refresh_token", "*refreshtoken", "*session_token",
    "*sessiontoken", "*bearer_token", "*bearertoken", "*private_key", "*privatekey", "*encryption_key",
    "*encryptionkey", "*pswd", "wifi_pass", "mqtt_pass",
    // What opens a door or disarms an alarm.
    "*pin_code", "*pincode", "*passcode", "*alarm_code", "*action_code", "*admin_code", "*user_code", "*master_code",
    "door_code", "*_door_code", "*doorcode", "gate_code", "*_gate_code", "gatecode", "*access_code", "*accesscode",
    "*keypad_code", "*keypadcode", "*entry_code", "*entrycode", "*unlock_code", "*unlockcode", "lock_code", "lockcode",
    "*disarm_code", "arm_code", "*security_code", "*securitycode", "*duress_code", "*usercode:", "pairing_code*",
    "qrcode*:",
    // Keys of radio networks.
    "*appkey*", "app_key", "app_s_key", "appskey", "nwk_key", "*nwk_s_*key", "nwkskey", "aeskey", "network_key",
    "networkkey", "psk:", "*_psk:", "wifi_key", "local_key", "localkey", "bind_key", "bindkey", "install_code"};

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
inline constexpr auto secret_stems =
    std::to_array<std::string_view>({"pass", "pwd", "pswd", "psk", "secret", "ha1", "token", "key", "code"});

constexpr bool has_secret_stem(std::string_view name) {
  for (; name.size() >= 3; name.remove_prefix(1))
    for (const std::string_view stem : secret_stems)
      if (ascii_lower(name.front()) == stem.front() &&
          std::ranges::equal(name.substr(0, stem.size()), stem, {}, ascii_lower))
        return true;
  return false;
}
static_assert(std::ranges::all_of(common_secrets, has_secret_stem));

// These two are secrets only as the whole name of a field: Axis calls the id of a door `DoorToken`.
inline bool is_pin_name(std::string_view field) {
  return std::ranges::equal(field, std::string_view("pin"), {}, ascii_lower);
}
inline bool is_token_name(std::string_view field) {
  return std::ranges::equal(field, std::string_view("token"), {}, ascii_lower);
}

// By its name alone, whose words may also have spaces or hyphens between them.
inline bool is_common_secret(std::string_view field) {
  if (is_pin_name(field) || is_token_name(field)) return true;
  if (!has_secret_stem(field)) return false;
  std::string name(field);
  std::ranges::replace_if(name, [](char c) { return c == ' ' || c == '-'; }, '_');
  return std::ranges::any_of(common_secrets, [&](const char* one) { return fits_pattern(field_pattern(one), name); });
}

// A board's pin is called 4, "D4" or "GPIO17", while a PIN has at least four digits. A fraction is a reading,
// such as the input power `Pin`. `value` may be JSON.
inline bool is_gpio_pin(std::string_view field, std::string_view value) {
  constexpr std::size_t value_bytes_max = sizeof R"("GPIO17")" - 1;
  if (!is_pin_name(field)) return false;
  if (is_json_number(value) && value.contains('.') && !value.ends_with(".0")) return true;
  return value.size() <= value_bytes_max && std::ranges::count_if(value, is_digit) < 4;
}

}  // namespace edgelog::text
