#include "streams/ask/named_period.h"

#include <fmt/format.h>

#include <algorithm>

#include "streams/ask/topic_use.h"
#include "streams/engine/evaluator.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

Range overlap_of(Range one, Range other) { return {std::max(one.from, other.from), std::min(one.to, other.to)}; }
bool may_vary(const Expression& part) {
  if (part.form == Expression::Form::column) return !is_clock_keyword(part);
  return part.select != nullptr || (part.form == Expression::Form::call && !is_date_function(part));
}

bool is_whole_day(const Expression& constant) {
  constexpr std::size_t date_size = std::string_view("2026-03-01").size();
  return literal_text(constant).size() == date_size || calls(plain(constant), {"date"}) ||
         plain(constant).is(Expression::Form::column, "current_date");
}

class PeriodReader {
 public:
  PeriodReader(const Question& question, const TopicUse& use, const std::string& directory)
      : question_(question), use_(use), directory_(directory) {}

  Range times_in(const Expression& enclosed) const {
    const Expression& condition = plain(enclosed);
    const std::vector<Expression>& operands = condition.operands;
    if (condition.form != Expression::Form::operation || condition.negated || operands.size() < 2) return all_times;
    if (condition.name == "and") return overlap_of(times_in(operands[0]), times_in(operands[1]));
    if (condition.name == "or") return hull_of(times_in(operands[0]), times_in(operands[1]));
    if (condition.name == "between" && operands.size() == 3)
      return overlap_of(compared(operands[0], ">=", operands[1]), compared(operands[0], "<=", operands[2]));
    if (!is_operation(condition, {"=", "<", "<=", ">", ">="})) return all_times;
    return overlap_of(compared(operands[0], condition.name, operands[1]),
                      compared(operands[1], mirrored(condition.name), operands[0]));
  }

  // The times of the events for which the subject equals the constant.
  std::optional<Range> times_equal(const Expression& subject, const Expression& constant) const {
    if (find_part(constant, may_vary) != nullptr) return std::nullopt;
    const std::size_t at = use_.tokens[constant.first].at;
    const std::string written = question_.sql.substr(at, use_.tokens[constant.last].end - at);
    const std::string_view column = question_.by_arrival ? "arrival_time" : "event_time";
    if (use_.is_column(subject, "time_ms")) return computed(fmt::format("({0}) AS a, ({0}) + 1 AS b", written));
    if (use_.is_column(subject, column))
      return computed(fmt::format("instant_ms({0}) AS a, instant_ms({0}) + 1 AS b", written));
    const bool is_date = calls(subject, {"date"}) && subject.operands.size() == 1;
    if (!is_date || !use_.is_column(subject.operands[0], column) || !is_whole_day(constant)) return std::nullopt;
    return computed(fmt::format("instant_ms({0}) AS a, instant_ms(date({0}, '+1 day')) AS b", written));
  }

 private:
  Range compared(const Expression& subject, std::string_view comparison, const Expression& constant) const {
    const std::optional<Range> equal = times_equal(plain(subject), constant);
    if (!equal) return all_times;
    if (comparison == "=") return *equal;
    if (comparison[0] == '<') return {no_time, comparison == "<" ? equal->from : equal->to};
    return {comparison == ">" ? equal->to : equal->from, end_of_time};
  }

  // The question's own SQL computes the two bounds, so the zone and 'now' mean the same. Nothing unless both are times.
  std::optional<Range> computed(const std::string& results) const {
    Question bounds = question_;
    bounds.sql = fmt::format("SELECT count(*) AS n, {} FROM none", results);
    bounds.tables.clear();
    bounds.joined_topics.clear();
    const auto query = query_of(bounds, {{"none"}}, "1d");
    if (!query) return std::nullopt;
    const std::atomic<bool> stop{false};
    const auto select = open_select(*query, directory_, stop);
    std::vector<Output> rows;
    if (!select || !(*select)->run(0, rows) || rows.size() != 1) return std::nullopt;
    std::string cells;
    if (!Decoder().decode(rows[0].value, {{"a", Type::integer}, {"b", Type::integer}}, cells)) return std::nullopt;
    std::string_view rest = cells;
    const Range range{take_cell(rest).integer, take_cell(rest).integer};
    return text::is_calendar_time(range.from) ? std::optional(range) : std::nullopt;
  }

  const Question& question_;
  const TopicUse& use_;
  const std::string& directory_;
};

}  // namespace

std::optional<Range> times_equal(const Question& question, const TopicUse& use, const Expression& subject,
                                 const Expression& constant, const std::string& directory) {
  return PeriodReader(question, use, directory).times_equal(subject, constant);
}

Range period_named(const Question& question, const std::string& topic, const std::string& directory) {
  std::optional<Range> all;
  for_each_use(question.sql, topic, [&](const TopicUse& use) {
    const Range found =
        use.where() == nullptr ? all_times : PeriodReader(question, use, directory).times_in(*use.where());
    all = hull_of(all.value_or(found), found);
  });
  return all.value_or(all_times);
}

}  // namespace edgelog::streams
