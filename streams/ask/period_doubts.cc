// What a period knows against its answer. What makes the answer wrong is a refusal, and the rest is a note.
#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"
#include "streams/ask/period.h"

namespace edgelog::streams {

// What has expired concerns only a question that names such a time.
void Period::Input::note_missing(const ops::MissingPeriods& periods) {
  const Range asked = scope.times;
  for (const ops::MissingPeriod& period : periods) {
    if (period.kind == ops::MissingPeriod::Kind::expired) {
      if ((asked.from > 0 ? asked.from : asked.to - 1) < period.to_ms) ops::add_missing(missing, period);
    } else if (period.to_ms <= asked.from) {
      missing_readings = period.error().what;
    } else if (period.is_temporary() || period.from_ms < asked.to) {
      ops::add_missing(missing, period);
    }
  }
}

// A query's results are corrected as they are read, so their past versions do not count.
bool Period::reads_rows_as_events(std::size_t source) const {
  return inputs_[source].holds_rows && !inputs_[source].has_results &&
         std::ranges::count(question_.event_topics, text::lower_case(outline_.sources[source].topic)) == 0;
}

Status Period::check_answerable() const {
  for (std::size_t i = 0; i < inputs_.size() && has_input(); ++i) {
    const Input& input = inputs_[i];
    const std::string& topic = outline_.sources[i].topic;
    if (joins() && reads_rows_as_events(i))
      return Error{Code::io,
                   fmt::format("{0} holds the rows of a table, so the answer would count each past version of a "
                               "row; add --table {0} to join its current rows, or --events {0} to read all versions",
                               topic)};
    if (input.has_overruled_site)
      return Error{Code::io, fmt::format("{}: no key in the period has that site, but a field site of the events has; "
                                         "write site_text to compare that field",
                                         topic)};
  }
  return Ok{};
}

std::vector<std::string> Period::notes_of(std::size_t source) const {
  const Input& input = inputs_[source];
  std::vector<std::string> lines = input.survey.hidden_fields();
  const auto add = [&lines](const std::vector<std::string>& more) {
    lines.insert(lines.end(), more.begin(), more.end());
  };
  if (reads_rows_as_events(source))
    lines.push_back(
        "it is read as events, so the answer counts every past version of a row, and only within the period or window "
        "in which it was written; to use its current rows as a lookup table, add --table " +
        outline_.sources[source].topic);
  if (!counts_.has_results) add(input.survey.hiding_fields());  // a query's author has chosen the names of its results
  if (input.heard) add(input.survey.stray_words());
  if (const auto missing = ops::as_one(input.missing)) lines.push_back(missing->error().what);
  if (!input.missing_readings.empty())
    lines.push_back("consumption() may lack the readings before the period: " + input.missing_readings);
  return lines;
}

std::vector<std::string> Period::notes() const {
  std::vector<std::string> all;
  for (std::size_t i = 0; i < inputs_.size(); ++i)
    for (const std::string& line : notes_of(i)) all.push_back(outline_.sources[i].topic + ": " + line);
  if (counts_.uncertain > 0)
    all.push_back(fmt::format(
        "the time of {} events is a guess, because their agent could not date them; WHERE time_uncertain finds them",
        counts_.uncertain));
  // A few such events are usual at the start of a period. If they are most, a clock is probably wrong.
  if (counts_.only_arrived > counts_.records)
    all.push_back(
        fmt::format("{} events arrived in this period, but their devices give a time outside it; --arrival counts them",
                    counts_.only_arrived));
  return all;
}

}  // namespace edgelog::streams
