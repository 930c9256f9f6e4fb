#pragma once
// Text as people type and read it, whichever way a device has spelled it. utf8proc is included in search_text.cc only.
#include <string>
#include <string_view>

namespace edgelog::ops {

// Finds a text regardless of case, of JSON's escapes, and of whether an accent is a character of its own.
// A text that is typed without any accents also finds those with them.
class SearchText {
 public:
  SearchText() = default;  // is in everything
  explicit SearchText(std::string_view typed);

  bool is_in(std::string_view text) const;
  // What to look for in ASCII text in lower case.
  const std::string& folded_text() const { return folded_; }

 private:
  std::string typed_, folded_;
};

// Orders names as people expect: regardless of case and accents, and "Hall 2" before "Hall 10".
std::string sort_key(std::string_view name);

// The same JSON with \u00eb as ë and \/ as /. Escapes that JSON needs stay, and so does text that is no JSON.
std::string readable_json(std::string_view json);

}  // namespace edgelog::ops
