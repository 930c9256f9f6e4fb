#include "ops/model/search_text.h"

#include <utf8proc.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <memory>
#include <optional>

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops {
namespace {

// A dead letter holds its payload as a string, so that is escaped twice.
constexpr int escape_layers_max = 2;

// The Turkish İ folds to an i with a second dot, and the capital of ı is I. Phones type curled apostrophes.
constexpr std::array<std::pair<std::string_view, char>, 6> look_alikes{
    {{"i\u0307", 'i'}, {"\u0131", 'i'}, {"\u2018", '\''}, {"\u2019", '\''}, {"\u02bc", '\''}, {"\u2010", '-'}}};

std::string with_replaced(std::string_view rest, std::string_view from, char to) {
  std::string out;
  for (std::size_t at = rest.find(from); at != std::string_view::npos; at = rest.find(from)) {
    out.append(rest.substr(0, at)).push_back(to);
    rest.remove_prefix(at + from.size());
  }
  return out += rest;
}

std::string folded_utf8(std::string_view utf8, int more_options = 0) {
  utf8proc_uint8_t* mapped = nullptr;
  const auto size = utf8proc_map(
      reinterpret_cast<const utf8proc_uint8_t*>(utf8.data()), std::ssize(utf8), &mapped,
      static_cast<utf8proc_option_t>(UTF8PROC_COMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | more_options));
  const std::unique_ptr<utf8proc_uint8_t, void (*)(void*)> owner(mapped, std::free);
  if (size < 0) return std::string(utf8);
  std::string out(reinterpret_cast<const char*>(mapped), static_cast<std::size_t>(size));
  for (const auto& [from, to] : look_alikes) out = with_replaced(out, from, to);
  return out;
}

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char c) { return c < 0x80; });
}

// Bytes that are no UTF-8 stay as they are.
std::string folded(std::string_view rest, int more_options = 0) {
  if (is_ascii(rest)) return text::lower_case(rest);
  std::string out;
  while (!rest.empty()) {
    const std::size_t valid = text::valid_utf8(rest);
    if (valid > 0) out += folded_utf8(rest.substr(0, valid), more_options);
    out += rest.substr(valid, 1);
    rest.remove_prefix(std::min(valid + 1, rest.size()));
  }
  return out;
}

std::optional<char32_t> take_utf16_unit(std::string_view& rest) {
  unsigned unit = 0;
  if (rest.size() < 6 || !rest.starts_with("\\u") ||
      std::from_chars(&rest[2], &rest[5] + 1, unit, 16).ptr != &rest[5] + 1)
    return std::nullopt;
  rest.remove_prefix(6);
  return unit;
}

// `rest` begins with a backslash. Nothing: what follows is no escape of JSON.
std::optional<char32_t> take_escape(std::string_view& rest) {
  constexpr std::string_view letters = "\"\\/bfnrt", meanings = "\"\\/\b\f\n\r\t";
  if (const std::size_t at = rest.size() < 2 ? letters.npos : letters.find(rest[1]); at != letters.npos) {
    rest.remove_prefix(2);
    return static_cast<char32_t>(meanings[at]);
  }
  const auto first = take_utf16_unit(rest);
  if (!first || *first < 0xd800 || *first > 0xdfff) return first;
  const auto second = take_utf16_unit(rest);
  if (*first > 0xdbff || !second || *second < 0xdc00 || *second > 0xdfff) return std::nullopt;
  return 0x10000 + ((*first - 0xd800) << 10) + (*second - 0xdc00);
}

std::string unescaped(std::string_view rest, bool stay_json) {
  std::string out;
  for (std::size_t at = rest.find('\\'); at != std::string_view::npos; at = rest.find('\\')) {
    out += rest.substr(0, at);
    rest.remove_prefix(at);
    std::string_view behind = rest;
    const auto c = take_escape(behind);
    const std::size_t length = c ? rest.size() - behind.size() : 1;
    if (!c || (stay_json && (*c < ' ' || *c == '"' || *c == '\\')))
      out += rest.substr(0, length);
    else
      text::append_utf8(out, *c);
    rest.remove_prefix(length);
  }
  return out += rest;
}

}  // namespace

SearchText::SearchText(std::string_view typed) : typed_(typed), folded_(folded(typed)) {}

bool SearchText::is_in(std::string_view text) const {
  if (text.find(typed_) != std::string_view::npos) return true;
  std::string decoded;
  for (int layer = 0;; ++layer) {
    if (folded(text).find(folded_) != std::string::npos) return true;
    if (is_ascii(folded_) && !is_ascii(text) && folded(text, UTF8PROC_STRIPMARK).find(folded_) != std::string::npos)
      return true;
    if (layer == escape_layers_max || text.find('\\') == std::string_view::npos) return false;
    text = decoded = unescaped(text, false);
  }
}

std::string sort_key(std::string_view name) {
  constexpr std::string_view digits = "0123456789";
  constexpr std::size_t number_width = 12;
  const std::string plain = folded_utf8(name, UTF8PROC_STRIPMARK);
  std::string key;
  for (std::string_view rest = plain; !rest.empty();) {
    const std::size_t length = std::min(rest.find_first_not_of(digits), rest.size());
    if (length > 0 && length < number_width) key.append(number_width - length, '0');
    const std::string_view part = rest.substr(0, std::max<std::size_t>(length, 1));
    key += part;
    rest.remove_prefix(part.size());
  }
  return key;
}

std::string readable_json(std::string_view json) {
  return json.substr(0, 1).find_first_of("{[\"") == 0 ? unescaped(json, true) : std::string(json);
}

}  // namespace edgelog::ops
