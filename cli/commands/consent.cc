#include "cli/commands/consent.h"

#include <fmt/core.h>

#include <algorithm>

namespace edgelog::ops::cli {

std::string second_text(std::int64_t ms) {
  return local_time_text(ms).substr(0, std::string_view("2026-12-17 02:00:00").size());
}

std::string events_text(std::int64_t count, std::int64_t since_ms) {
  const std::string events = count < 0 ? "events" : plural(count, "event");
  return count == 0 || since_ms < 0 ? events : fmt::format("{} since {}", events, second_text(since_ms));
}

void Consequences::warn(std::string sentence) {
  loses_ = true;
  tell(std::move(sentence));
}

void Consequences::list(const std::vector<std::string>& rows) {
  constexpr std::size_t rows_shown_max = 50;
  for (std::size_t index = 0; index < std::min(rows.size(), rows_shown_max); ++index) tell("  " + rows[index]);
  if (rows.size() > rows_shown_max) tell(fmt::format("  and {} more", rows.size() - rows_shown_max));
}

std::string Consequences::text() const {
  std::string all;
  for (const std::string& line : lines_) all += (all.empty() ? "" : " ") + printable(line);
  return all;
}

Result<bool> Consequences::agreed(const Call& call, const std::string& word) const {
  if (call.has("dry-run") && call.has("json")) {
    TRY(call.done(text(), {{"loses", loses_ ? 1 : 0}}));
  } else if (call.has("dry-run")) {
    for (const std::string& line : lines_) print_line(printable(line));
    print_line("Nothing was changed.");
  } else if (asks(call)) {
    // The question is one line, so a list comes before it.
    const bool has_list = std::ranges::any_of(lines_, [](const std::string& line) { return line.starts_with(' '); });
    for (std::size_t index = 0; has_list && index < lines_.size(); ++index) ops::tell(printable(lines_[index]));
    TRY(confirm(has_list ? "This needs your consent." : text(), word));
  }
  return !call.has("dry-run");
}

}  // namespace edgelog::ops::cli
