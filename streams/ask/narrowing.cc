#include "streams/ask/narrowing.h"

#include <algorithm>

#include "streams/query/tokens.h"

namespace edgelog::streams {
namespace {

// In that case, a window in which only other sites have records gives a row, such as a count of 0.
bool answers_others_windows(const Question& question) {
  return !question.window.empty() && may_answer_without_records(question.sql);
}

// Reads only the times of the events. Nothing if that fails, or if they are results, which may have been retracted.
std::optional<std::set<Millis>> windows_of_all_sites(Question question, const std::string& topic, Range times,
                                                     ops::Cluster& cluster, const std::string& directory) {
  question.sql = "SELECT count(*) FROM \"" + topic + '"';  // A topic's name has no quotes.
  question.tables.clear();
  question.joined_topics.clear();
  if (times.from > no_time) question.from = times.from;
  if (times.to < end_of_time) question.to = times.to;
  const auto outline = query_of(question, {{topic}}, question.window);
  if (!outline) return std::nullopt;
  Period period(question, *outline, scopes_of(question, *outline, Narrowing::none, directory),
                shortcuts_of(question, *outline, directory), ops::Prefer::lake, directory);
  if (!period.read(cluster, [] { return false; }) || period.has_results() || period.has_void_shortcut())
    return std::nullopt;
  auto heard = period.windows_heard();
  return heard ? std::optional(std::move(*heard)) : std::nullopt;
}

Ranges times_outside(const std::set<Millis>& heard, const Windows& windows, Range asked) {
  Ranges silent;
  for (const Millis window : heard) {
    if (asked.from < window) silent.add({asked.from, window});
    asked.from = windows.next(window);
  }
  if (asked.from < asked.to) silent.add(asked);
  return silent;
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
  if (!question.from && shows_start) narrowing = Narrowing::none;
  std::vector<Scope> scopes;
  for (const Source& source : outline.sources) {
    Scope& scope = scopes.emplace_back(Scope{.times = asked_times(question)});
    if (narrowing != Narrowing::none) scope.sites = sites_named(question.sql, source.topic);
    if (narrowing == Narrowing::sites_devices_and_period)
      narrow_devices_and_period(question, source.topic, directory, scope);
    scope.read = {std::max(no_time, scope.times.from - outline.silence), scope.times.to};
    if (outline.silence > 0 && scope.read.to < end_of_time) ++scope.read.to;  // A reading at its end closes the period.
  }
  return scopes;
}

std::optional<std::set<Millis>> windows_of_others(const Question& question, const Query& outline, const Period& period,
                                                  ops::Cluster& cluster, const std::string& directory) {
  std::set<Millis> others;
  if (!period.is_narrow() || !answers_others_windows(question)) return others;
  const auto heard = period.windows_heard();
  if (!heard) return std::nullopt;
  const Ranges silent = times_outside(*heard, outline.windows, asked_times(question));
  if (period.has_results()) return silent.overlaps({no_time, period.range().to}) ? std::nullopt : std::optional(others);
  for (const Range& times : silent.all())
    for (const std::string& topic : outline.topics()) {
      auto found = windows_of_all_sites(question, topic, times, cluster, directory);
      if (!found) return std::nullopt;
      others.merge(*found);
    }
  return others;
}

}  // namespace edgelog::streams
