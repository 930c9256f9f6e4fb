#pragma once
// Finds the borders of JSON values without parsing them. Pure.
#include <string>
#include <string_view>
#include <vector>

namespace edgelog::agent {

inline constexpr std::string_view json_space = " \t\r\n";

// Follows strings and brackets through JSON text, a character at a time.
struct JsonNesting {
  std::ptrdiff_t depth = 0;
  bool in_string = false, escaped = false;

  void step(char c) {
    if (in_string) {
      in_string = escaped || c != '"';
      escaped = !escaped && c == '\\';
    } else if (c == '"') {
      in_string = true;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '}' || c == ']') {
      --depth;
    }
  }
  bool at_top() const { return depth <= 0 && !in_string; }
};

// Without surrounding space, an editor's byte-order mark, or the NUL that ends a device's C string.
std::string_view trim_payload(std::string_view text);
// Whether `text` begins with a bracket or quote that its last character closes.
bool is_one_value(std::string_view text);
// The first `count_max` elements of a list for which is_one_value() holds.
std::vector<std::string_view> elements_of(std::string_view list, std::size_t count_max);
// The names of an object's own members, as they are written between their quotes.
std::vector<std::string_view> member_names(std::string_view object);
// Takes the space between tokens out of JSON that has several lines.
void join_lines(std::string& json);
// "a[0].b" as "a.0.b".
std::string dotted_path(std::string_view path);

}  // namespace edgelog::agent
