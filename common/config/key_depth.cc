#include "common/config/key_depth.h"

#include <algorithm>

namespace edgelog::config {
namespace {

// Returns the position behind the string that begins at `at`. Up to two quotes before a closing triple are its text.
std::size_t end_of_toml_string(std::string_view toml, std::size_t at) {
  const char quote = toml[at];
  const std::string_view triple = quote == '"' ? R"(""")" : "'''";
  const std::string_view delimiter = triple.substr(0, toml.substr(at).starts_with(triple) ? 3 : 1);
  at += delimiter.size();
  while (at < toml.size() && !toml.substr(at).starts_with(delimiter)) at += quote == '"' && toml[at] == '\\' ? 2 : 1;
  return delimiter.size() == 1 ? at + 1 : toml.find_first_not_of(quote, at);
}

}  // namespace

// Outside strings and comments, only a key has several dots without a comma, an equals sign or a line end between them.
std::optional<std::size_t> line_of_too_deep_key(std::string_view toml) {
  std::size_t dots = 0;
  for (std::size_t at = 0; (at = toml.find_first_of(".,=#\n\"'", at)) != std::string_view::npos;) {
    const char found = toml[at];
    if (found == '"' || found == '\'') {
      at = end_of_toml_string(toml, at);
      continue;
    }
    dots = found == '.' ? dots + 1 : 0;
    if (dots == key_parts_max) return 1 + static_cast<std::size_t>(std::ranges::count(toml.substr(0, at), '\n'));
    at = found == '#' ? toml.find('\n', at) : at + 1;
  }
  return std::nullopt;
}

}  // namespace edgelog::config
