#include "streams/ask/narrowing.h"

#include <algorithm>

#include "common/text/strings.h"
#include "streams/query/tokens.h"

namespace edgelog::streams {
namespace {

// In that case, a window in which only other sites have records gives a row, such as a count of 0.
bool answers_others_windows(const Question& question) {
  return !question.window.empty() && may_answer_without_records(question.sql);
}

bool has_every_window(const Windows& windows, const Period& period) {
  const Range range = period.range();
  std::set<Millis> heard;
  const Status read = period.events().replay([&](const Event& event) -> Status {
    if (event.time >= range.from) heard.insert(windows.pane_of(event.time));
    return Ok{};
  });
  for (Millis window = windows.pane_of(range.from); window < range.to; window = windows.next(window))
    if (!heard.contains(window)) return false;
  return static_cast<bool>(read);
}

}  // namespace

std::vector<NamedSites> sites_to_read(const Question& question, const Query& outline) {
  std::vector<NamedSites> named(outline.sources.size());
  // Without --from, the period begins with the oldest record of any site.
  const bool shows_start =
      question.window.empty() && std::ranges::count(tokens_of(question.sql), "window_start_ms", &Token::text) > 0;
  if (!question.from && (shows_start || answers_others_windows(question))) return named;
  for (std::size_t i = 0; i < named.size(); ++i) named[i] = sites_named(question.sql, outline.sources[i].topic);
  return named;
}

bool needs_other_sites(const Question& question, const Query& outline, const std::vector<NamedSites>& named,
                       const Period& period) {
  const std::vector<TopicFields> topics = period.topics();
  const auto is_site = [](const Field& field) { return text::lower_case(field.name) == "site"; };
  for (std::size_t i = 0; i < named.size(); ++i)
    if (named[i].by_column && std::ranges::any_of(topics[i].fields, is_site)) return true;
  return answers_others_windows(question) && !has_every_window(outline.windows, period);
}

}  // namespace edgelog::streams
