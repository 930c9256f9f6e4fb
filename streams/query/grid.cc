#include "streams/query/grid.h"

#include <fmt/format.h>

#include "common/text/strings.h"
#include "streams/query/keys.h"

namespace edgelog::streams {

// "1h every 5m in Europe/Amsterdam" has the values of three keys of the query's file.
Windows windows_of_grid(std::string_view grid) {
  std::string keys;
  for (std::string_view key = "window"; !grid.empty(); key = text::take_until(grid, ' '))
    keys += fmt::format("{} = {}\n", key == "in" ? "zone" : key, config::write_text(text::take_until(grid, ' ')));
  const auto document = config::Document::from_text(keys, "a checkpoint");
  if (!document) return {};
  Query query;
  read_windows(document->root(), query);
  return document->finish() ? query.windows : Windows{};
}

}  // namespace edgelog::streams
