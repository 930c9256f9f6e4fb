// Splits SQL that SQLite has accepted into tokens, without comments.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::streams {

struct Token {
  std::string text;    // a name or keyword in lower case and without quotes; otherwise its first character
  std::size_t at = 0;  // in the SQL
  bool is_name = false;
  bool is_quoted = false;

  // A keyword or a punctuation mark.
  bool is(std::string_view word) const { return !is_quoted && text == word; }
};

// The last token is always a ";".
std::vector<Token> tokens_of(std::string_view sql);

}  // namespace edgelog::streams
