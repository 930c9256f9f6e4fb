#include "connect/core/on_create.h"

#include <algorithm>
#include <array>
#include <utility>

namespace edgelog::connect {
namespace {

std::string with_doubled(char quote, std::string_view text) {
  std::string out;
  for (const char c : text) out.append(c == quote ? 2 : 1, c);
  return out;
}

}  // namespace

std::string with_table(std::string_view statement, std::string_view name, std::string_view quoted) {
  const std::array<std::pair<std::string_view, std::string>, 3> placeholders{
      {{"'{table}'", "'" + with_doubled('\'', quoted) + "'"},
       {"{table}", std::string(quoted)},
       {"{table_name}", with_doubled('"', name)}}};
  std::string out;
  while (!statement.empty()) {
    const auto* found =
        std::ranges::find_if(placeholders, [&](const auto& one) { return statement.starts_with(one.first); });
    const bool known = found != placeholders.end();
    out += known ? std::string_view(found->second) : statement.substr(0, 1);
    statement.remove_prefix(known ? found->first.size() : 1);
  }
  return out;
}

}  // namespace edgelog::connect
