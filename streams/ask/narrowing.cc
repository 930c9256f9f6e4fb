#include "streams/ask/narrowing.h"

#include <algorithm>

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

bool has_token(const Question& question, std::string_view name) {
  return std::ranges::count(tokens_of(question.sql), name, &Token::text) > 0;
}

void narrow_devices_and_period(const Question& question, const std::string& topic, const std::string& directory,
                               Scope& scope) {
  scope.devices = devices_named(question.sql, topic);
  if (!scope.devices.empty() && has_token(question, "device")) scope.columns.insert("device");
  if (answers_others_windows(question)) return;
  const Range named = period_named(question, topic, directory);
  scope.times = {std::max(scope.times.from, named.from), std::min(scope.times.to, named.to)};
  const std::string column = question.by_arrival ? "arrival_time" : "event_time";
  if (scope.times != asked_times(question) && has_token(question, column)) scope.columns.insert(column);
}

}  // namespace

std::vector<Scope> scopes_of(const Question& question, const Query& outline, Narrowing narrowing,
                             const std::string& directory) {
  // Without --from, the period begins with the oldest record of any site.
  const bool shows_start = question.window.empty() && has_token(question, "window_start_ms");
  if (!question.from && (shows_start || answers_others_windows(question))) narrowing = Narrowing::none;
  std::vector<Scope> scopes;
  for (const Source& source : outline.sources) {
    Scope& scope = scopes.emplace_back(Scope{.times = asked_times(question)});
    if (narrowing != Narrowing::none) scope.sites = sites_named(question.sql, source.topic);
    if (narrowing == Narrowing::sites_devices_and_period)
      narrow_devices_and_period(question, source.topic, directory, scope);
    scope.read = {std::max(no_time, scope.times.from - outline.silence), scope.times.to};
  }
  return scopes;
}

std::optional<Narrowing> wider_reading(const Question& question, const Query& outline, const Period& period) {
  if (period.has_void_scope()) return Narrowing::sites;
  if (period.is_narrow() && answers_others_windows(question) && !has_every_window(outline.windows, period))
    return Narrowing::none;
  return std::nullopt;
}

}  // namespace edgelog::streams
