#include "common/sites/selection.h"

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::sites {
namespace {

constexpr std::string_view rack_prefix = "edgelog-sites-2 ";

}  // namespace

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
