#include "streams/query/grid.h"

#include <fmt/format.h>

#include "common/text/strings.h"
#include "streams/query/keys.h"

namespace edgelog::streams {
namespace {

// "1h every 5m in Europe/Amsterdam" has the values of three keys of the query's file.
Windows windows_in_one_zone(std::string_view grid) {
  std::string keys;
  for (std::string_view key = "window"; !grid.empty(); key = text::take_until(grid, ' '))
    keys += fmt::format("{} = {}\n", key == "in" ? "zone" : key, config::write_text(text::take_until(grid, ' ')));
  const auto document = config::Document::from_text(keys, "a checkpoint");
  if (!document) return {};
  Query query;
  read_windows(document->root(), query);
  return document->finish() ? query.windows : Windows{};
}

}  // namespace

GridParts parts_of_grid(std::string_view grid) {
  constexpr std::string_view separator = " in ";
  const std::size_t at = grid.find(separator);
  return {std::string(grid.substr(0, at)),
          std::string(at == std::string_view::npos ? "UTC" : grid.substr(at + separator.size()))};
}

Windows windows_of_grid(std::string_view grid) {
  const GridParts parts = parts_of_grid(grid);
  if (!parts.zones.contains(',')) return windows_in_one_zone(grid);
  std::vector<Windows> zones;
  for (const std::string& zone : text::split(parts.zones, ','))
    if (!zones.emplace_back(windows_in_one_zone(fmt::format("{} in {}", parts.lengths, zone)))) return {};
  return zones.empty() ? Windows{} : Windows::of_all(std::move(zones));
}

}  // namespace edgelog::streams
