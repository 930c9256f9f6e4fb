#include "streams/ask/lake_skipping.h"

#include <algorithm>
#include <utility>

#include "common/sites/selection.h"
#include "lake/rows/fixed_columns.h"

namespace edgelog::streams {
namespace {

using NameBounds = std::pair<std::string, std::string>;  // the least and the greatest

bool lies_within(const NameBounds& bounds, std::string_view name) {
  return bounds.first <= name && name <= bounds.second;
}

// Of the beginnings that lie within the bounds, only the two that are those of the bounds need a further letter.
bool lies_within_in_any_case(const NameBounds& bounds, std::string_view lower_case) {
  Names beginnings{""};
  for (const char letter : lower_case) {
    const char capital = letter >= 'a' && letter <= 'z' ? static_cast<char>(letter - 'a' + 'A') : letter;
    for (const std::string& before : std::exchange(beginnings, {}))
      beginnings.insert({before + letter, before + capital});
    std::erase_if(beginnings, [&](const std::string& start) {
      return start < bounds.first.substr(0, start.size()) || start > bounds.second;
    });
    if (beginnings.size() > 2) return true;
  }
  return std::ranges::any_of(beginnings, [&](const std::string& name) { return lies_within(bounds, name); });
}

bool may_have_site(const NamedSites& named, const std::optional<NameBounds>& bounds) {
  if (named.names.empty() || !bounds) return true;
  const auto test = named.any_case ? lies_within_in_any_case : lies_within;
  return std::ranges::any_of(named.names, [&](const std::string& path) { return test(*bounds, sites::site_of(path)); });
}

bool may_have_device(const Names& devices, const std::optional<NameBounds>& bounds) {
  if (devices.empty() || !bounds) return true;
  return std::ranges::any_of(devices, [&](const std::string& name) { return lies_within(*bounds, name); });
}

}  // namespace

bool may_have_keys_of(const Scope& scope, const lake::Piece& piece) {
  const auto& group = *piece.group;
  if (group.has_nulls(lake::fixed::site) || group.has_nulls(lake::fixed::device)) return true;
  return may_have_site(scope.sites, group.chunk(lake::fixed::site)->bounds) &&
         may_have_device(scope.devices, group.chunk(lake::fixed::device)->bounds);
}

}  // namespace edgelog::streams
