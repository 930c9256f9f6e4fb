// Splits SQL that SQLite has accepted into tokens, without comments.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::streams {

struct Token {
  // A name or keyword in lower case and without quotes, or an operator. A text is ', a blob x', and a number 0.
  std::string text;
  std::size_t at = 0, end = 0;  // in the SQL
  bool is_name = false;
  bool is_quoted = false;

  // A keyword or a punctuation mark.
  bool is(std::string_view word) const { return !is_quoted && text == word; }
  bool is_any(std::initializer_list<std::string_view> words) const;
};

// The name between quotes of any kind, in lower case.
std::string quoted_name_in(std::string_view quoted);
// The last token is always a ";".
std::vector<Token> tokens_of(std::string_view sql);

}  // namespace edgelog::streams
