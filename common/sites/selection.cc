#include "common/sites/selection.h"

#include <cstring>

#include "common/base/hash.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::sites {
namespace {

constexpr std::string_view rack_prefix = "edgelog-sites-1 ";

// JSON can spell a letter as \u0073.
bool escapes_letter(std::string_view value) {
  constexpr std::string_view escape = "\\u00";
  for (std::size_t at = value.find(escape); at != std::string_view::npos; at = value.find(escape, at + 1))
    if (value.substr(at + escape.size(), 1).find_first_of("4567") == 0) return true;
  return false;
}

}  // namespace

Tag tag_of(std::string_view key) {
  std::uint64_t hash = fnv1a("");
  for (const char c : site_of(key)) {
    const char lower = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    hash = fnv1a({&lower, 1}, hash);
  }
  return static_cast<Tag>(hash * 0x9e3779b97f4a7c15 >> (64 - tag_bits));
}

bool may_have_site_field(std::string_view value) {
  constexpr std::uint32_t lower_case = 0x20202020;
  std::uint32_t name = 0, word = 0;
  std::memcpy(&name, "site", sizeof name);
  for (std::size_t at = 1; at + sizeof word < value.size(); ++at) {
    std::memcpy(&word, &value[at], sizeof word);
    if ((word | lower_case) == name && value[at - 1] == '"' && value[at + sizeof word] == '"') return true;
  }
  return escapes_letter(value);
}

std::string as_rack(const Selection& selection) {
  std::string rack = std::string(rack_prefix) + std::to_string(selection.end.value());
  for (const Tag tag : selection.tags) rack.append(" ").append(std::to_string(tag));
  return rack;
}

std::optional<Selection> selection_in(std::string_view rack) {
  if (!rack.starts_with(rack_prefix)) return std::nullopt;
  rack.remove_prefix(rack_prefix.size());
  const auto end = text::to_number<std::int64_t>(text::take_until(rack, ' '));
  if (!end || rack.empty()) return std::nullopt;
  Selection selection{{}, Offset{*end}};
  while (!rack.empty()) {
    const auto tag = text::to_number<Tag>(text::take_until(rack, ' '));
    if (!tag || *tag >> tag_bits != 0 || selection.tags.size() == tags_max) return std::nullopt;
    selection.tags.push_back(*tag);
  }
  return selection;
}

}  // namespace edgelog::sites
