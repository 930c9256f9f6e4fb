#include "edge-agent/mapping/hubs/entity_privacy.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "common/text/utf8.h"
#include "edge-agent/mapping/mapping_secrets.h"

namespace edgelog::agent {
namespace {

// A text says only after its state whether it is a password.
constexpr std::string_view private_domains[] = {"camera", "image",        "person", "device_tracker",
                                                "zone",   "geo_location", "text",   "input_text"};
constexpr std::string_view private_words[] = {
    "password", "passwd",   "pass",        "secret",      "token",     "key",       "psk",        "pin",     "usercode",
    "picture",  "image",    "snapshot",    "thumbnail",   "latitude",  "longitude", "lat",        "lon",     "lng",
    "gps",      "location", "coordinates", "geohash",     "owntracks", "passcode",  "passphrase", "passkey", "pwd",
    "pincode",  "apikey",   "credential",  "credentials", "otp",       "totp"};
constexpr std::string_view harmless_codes[] = {"error", "fault", "status"};
constexpr std::string_view harmless_figures[] = {"error",  "fault",   "count",    "counter", "total",
                                                 "uptime", "version", "firmware", "tariff"};

// wifiPassword and pin2 have two words each.
std::string with_words_apart(std::string_view name) {
  std::string apart;
  for (const char c : name) {
    if (c >= 'A' && c <= 'Z' && !apart.empty() && apart.back() >= 'a' && apart.back() <= 'z') apart += ' ';
    apart += text::is_digit(c) ? ' ' : c;
  }
  return apart;
}

}  // namespace

std::string entity_slug(std::string_view name) {
  std::string slug;
  for (const char c : text::lower_case(name)) {
    if (text::is_digit(c) || (c >= 'a' && c <= 'z'))
      slug += c;
    else if (!slug.empty() && !slug.ends_with('_'))
      slug += '_';
  }
  if (slug.ends_with('_')) slug.pop_back();
  return slug;
}

bool is_private_domain(std::string_view domain) { return std::ranges::count(private_domains, domain) > 0; }

bool is_private_name(const std::vector<std::string>& secrets, std::string_view name) {
  const std::string slug = entity_slug(name);
  const std::vector<std::string> words = text::split(slug + '_' + entity_slug(with_words_apart(name)), '_');
  const auto has = [&](std::string_view word) { return std::ranges::count(words, word) > 0; };
  return std::ranges::any_of(private_words, has) || (has("code") && std::ranges::none_of(harmless_codes, has)) ||
         any_is_secret(secrets, {std::string(name), slug}) || names_a_secret(secrets, name);
}

bool looks_private(std::string_view name, std::string_view state) {
  constexpr std::size_t pin_digits_min = 4, password_bytes_min = 7;
  for (const std::string& word : text::split(entity_slug(with_words_apart(name)), '_'))
    if (std::ranges::count(harmless_figures, word) > 0) return false;
  if (state.find_first_not_of("0123456789*#") == std::string_view::npos) return state.size() >= pin_digits_min;
  if (text::is_json_number(state)) return fits_any({"*.#####*"}, state);
  const auto is_mixed = [](const std::string& word) {
    const auto digits = std::ranges::count_if(word, [](char c) { return text::is_digit(c); });
    return word.size() >= password_bytes_min && digits > 0 && digits < std::ssize(word);
  };
  return std::ranges::any_of(text::split(entity_slug(state), '_'), is_mixed) || state.starts_with("WIFI:") ||
         (fits_any({"*=*", "*:*", "*####*"}, state) && is_private_name({}, state));
}

bool is_plain_state(std::string_view state) {
  constexpr std::size_t state_bytes_max = 255;  // Home Assistant's own limit
  static const std::vector<std::string> others{"{*", "[*", "<*", "data:*", "*://*", "*#.###*,*#.###*"};
  return !state.empty() && state.size() <= state_bytes_max && text::is_utf8(state) && !fits_any(others, state);
}

}  // namespace edgelog::agent
