#include "streams/sql/tokens.h"

#include <algorithm>
#include <cctype>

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

}  // namespace

std::vector<Token> tokens_of(std::string_view sql) {
  std::vector<Token> tokens;
  for (std::size_t at = 0, end = 0; at < sql.size(); at = end) {
    const std::string_view rest = sql.substr(at);
    const auto first = static_cast<unsigned char>(rest[0]);
    end = at + 1;
    if (rest.starts_with("--") || rest.starts_with("/*")) {
      end = position_after(sql, first == '-' ? "\n" : "*/", at + 2);
    } else if (first == '\'') {
      end = end_of_quoted(sql, at);
      tokens.push_back({"'", at});
    } else if (first == '"' || first == '`' || first == '[') {
      end = end_of_quoted(sql, at);
      tokens.push_back({text::lower_case(rest.substr(1, end - at - 2)), at, true, true});
    } else if (is_word_byte(first)) {
      end = at + static_cast<std::size_t>(std::ranges::find_if_not(rest, is_word_byte) - rest.begin());
      tokens.push_back({text::lower_case(rest.substr(0, end - at)), at, std::isdigit(first) == 0});
    } else if (std::isspace(first) == 0) {
      tokens.push_back({std::string(1, rest[0]), at});
    }
  }
  tokens.push_back({";", sql.size()});
  return tokens;
}

}  // namespace edgelog::streams
