#include "common/sites/selection.h"

#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::sites {
namespace {

// Readers of version 2 rely on tags of fields, which the index does not have. So they get every batch.
constexpr std::string_view rack_prefix = "edgelog-sites-3 ";

}  // namespace

std::string as_rack(const Selection& selection) {
  std::string rack = std::string(rack_prefix) + std::to_string(selection.end.value());
  for (const std::int64_t ms : {selection.period.from_ms, selection.period.to_ms})
    rack.append(" ").append(std::to_string(ms));
  for (const Tag tag : selection.tags) rack.append(" ").append(std::to_string(tag));
  return rack;
}

std::optional<Selection> selection_in(std::string_view rack) {
  if (!rack.starts_with(rack_prefix)) return std::nullopt;
  rack.remove_prefix(rack_prefix.size());
  const auto end = text::to_number<std::int64_t>(text::take_until(rack, ' '));
  const auto from_ms = text::to_number<std::int64_t>(text::take_until(rack, ' '));
  const auto to_ms = text::to_number<std::int64_t>(text::take_until(rack, ' '));
  if (!end || !from_ms || !to_ms) return std::nullopt;
  Selection selection{{}, Offset{*end}, {*from_ms, *to_ms}};
  while (!rack.empty()) {
    const auto tag = text::to_number<Tag>(text::take_until(rack, ' '));
    if (!tag || *tag >> tag_bits != 0 || selection.tags.size() == tags_max) return std::nullopt;
    selection.tags.push_back(*tag);
  }
  return selection;
}

}  // namespace edgelog::sites
