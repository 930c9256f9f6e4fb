#include "streams/query/tokens.h"

#include <algorithm>
#include <cctype>

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::streams {
namespace {

bool is_word_byte(unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '$' || c >= 0x80; }

std::size_t position_after(std::string_view sql, std::string_view mark, std::size_t from) {
  const std::size_t found = sql.find(mark, from);
  return found == std::string_view::npos ? sql.size() : found + mark.size();
}

// A doubled quote stands for itself.
std::size_t end_of_quoted(std::string_view sql, std::size_t at) {
  if (sql[at] == '[') return position_after(sql, "]", at);
  const std::string_view quote = sql.substr(at, 1);
  while (sql.substr(at).starts_with(quote)) at = position_after(sql, quote, at + 1);
  return at;
}

// The sign of an exponent is part of the number.
std::size_t size_of_number(std::string_view rest) {
  const bool hexadecimal = rest.starts_with("0x") || rest.starts_with("0X");
  std::size_t size = 1;
  while (size < rest.size() &&
         (is_word_byte(static_cast<unsigned char>(rest[size])) || rest[size] == '.' ||
          (!hexadecimal && (rest[size - 1] | 0x20) == 'e' && (rest[size] == '+' || rest[size] == '-'))))
    ++size;
  return size;
}

std::size_t size_of_operator(std::string_view rest) {
  for (const std::string_view known : {"->>", "->", "||", "<=", ">=", "<>", "!=", "==", "<<", ">>"})
    if (rest.starts_with(known)) return known.size();
  return 1;
}

Token token_at(std::string_view sql, std::size_t at) {
  const std::string_view rest = sql.substr(at);
  const char first = rest[0];
  if (first == '\'') return {"'", at, end_of_quoted(sql, at)};
  if (rest.starts_with("x'") || rest.starts_with("X'")) return {"x'", at, end_of_quoted(sql, at + 1)};
  if (first == '"' || first == '`' || first == '[') {
    const std::size_t end = end_of_quoted(sql, at);
    return {quoted_name_in(sql.substr(at, end - at)), at, end, true, true};
  }
  if (text::is_digit(first) || (first == '.' && rest.size() > 1 && text::is_digit(rest[1])))
    return {"0", at, at + size_of_number(rest)};
  const auto word = static_cast<std::size_t>(std::ranges::find_if_not(rest, is_word_byte) - rest.begin());
  const std::size_t size = word > 0 ? word : size_of_operator(rest);
  return {text::lower_case(rest.substr(0, size)), at, at + size, word > 0};
}

}  // namespace

std::string quoted_name_in(std::string_view quoted) {
  std::string name;
  for (std::size_t i = 1; i + 1 < quoted.size(); i += quoted[i] == quoted.back() ? 2 : 1) name += quoted[i];
  return text::lower_case(name);
}

bool Token::is_any(std::initializer_list<std::string_view> words) const {
  return std::ranges::any_of(words, [&](std::string_view word) { return is(word); });
}

std::vector<Token> tokens_of(std::string_view sql) {
  std::vector<Token> tokens;
  for (std::size_t at = 0; at < sql.size();) {
    const std::string_view rest = sql.substr(at);
    if (rest.starts_with("--") || rest.starts_with("/*"))
      at = position_after(sql, rest[0] == '-' ? "\n" : "*/", at + 2);
    else if (std::isspace(static_cast<unsigned char>(rest[0])) != 0)
      ++at;
    else
      at = tokens.emplace_back(token_at(sql, at)).end;
  }
  tokens.push_back({";", sql.size(), sql.size()});
  return tokens;
}

}  // namespace edgelog::streams
