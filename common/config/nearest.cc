#include "common/config/nearest.h"

#include <algorithm>
#include <numeric>

namespace edgelog::config {
namespace {

constexpr std::size_t typed_bytes_max = 100;

std::string without_spelling(std::string_view name) {
  std::string plain(name.substr(std::min(name.find_first_not_of('-'), name.size())));
  for (char& letter : plain) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    if (letter == '-') letter = '_';
  }
  return plain;
}

// Inserting, dropping or replacing a letter counts as one edit, and so does swapping two neighbours.
std::size_t edits_between(std::string_view from, std::string_view to) {
  std::vector<std::size_t> row(to.size() + 1), above(row), two_above(row);
  std::iota(row.begin(), row.end(), 0);
  for (std::size_t i = 1; i <= from.size(); ++i) {
    two_above.swap(above);
    above.swap(row);
    row[0] = i;
    for (std::size_t j = 1; j <= to.size(); ++j) {
      row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
        row[j] = std::min(row[j], two_above[j - 2] + 1);
    }
  }
  return row.back();
}

}  // namespace

std::optional<std::string> nearest(std::string_view typed, const std::vector<std::string>& known) {
  if (typed.size() > typed_bytes_max) return std::nullopt;
  const std::string wanted = without_spelling(typed);
  std::optional<std::string> similar, longer;
  std::size_t edits_limit = (wanted.size() / 3) + 1;
  for (const std::string& name : known) {
    const std::string plain = without_spelling(name);
    if (const std::size_t edits = edits_between(wanted, plain); edits < edits_limit) {
      edits_limit = edits;
      similar = name;
    }
    if (wanted.size() >= 3 && plain.starts_with(wanted) && (!longer || name.size() < longer->size())) longer = name;
  }
  return similar ? similar : longer;
}

std::string did_you_mean(std::string_view typed, const std::vector<std::string>& known) {
  const std::optional<std::string> name = nearest(typed, known);
  return name ? "; did you mean " + *name + "?" : "";
}

}  // namespace edgelog::config
