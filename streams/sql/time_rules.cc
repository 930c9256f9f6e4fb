// A time may be milliseconds, seconds or a text, and SQLite computes with any two of them. These rules refuse that.
#include <algorithm>

#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "streams/sql/other_dialects.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

bool is_constant(const Expression& expression) {
  return nullptr == find_part(expression, [](const Expression& part) {
           return part.form != Expression::Form::number && part.form != Expression::Form::operation &&
                  part.form != Expression::Form::list;
         });
}

bool takes_day(const Expression& call) {
  if (call.operands.empty()) return false;
  if (literal_text(call.operands.back()).starts_with("start of")) return true;
  const Column* const column = plain(call.operands[0]).column;
  return date_form_of(call.operands[0]) == DateForm::day || (column != nullptr && column->has_dates);
}

double number_written(const Expression& expression) {
  return plain(expression).form == Expression::Form::number ? text::number_in(plain(expression).name, 0.0) : 0;
}

TimeUnit unit_of_product(const Expression& value, const Expression& factor) {
  const Expression& inner = plain(value);
  // time_ms / 60000 * 60000 is the start of its minute.
  if (is_operation(inner, {"/"}) && number_written(factor) > 0 &&
      number_written(inner.operands[1]) == number_written(factor))
    return time_unit_of(inner.operands[0]);
  const bool scales = number_written(factor) == 1'000 && time_unit_of(value) == TimeUnit::seconds;
  return scales ? TimeUnit::milliseconds : TimeUnit::none;
}

TimeUnit unit_of_arithmetic(const Expression& operation) {
  const Expression &left = operation.operands[0], &right = operation.operands[1];
  if (operation.name == "*") return is_constant(right) ? unit_of_product(left, right) : unit_of_product(right, left);
  if (operation.name == "/")
    return number_written(right) == 1'000 && time_unit_of(left) == TimeUnit::milliseconds ? TimeUnit::seconds
                                                                                          : TimeUnit::none;
  if (is_constant(right)) return time_unit_of(left);
  return operation.name == "+" && is_constant(left) ? time_unit_of(right) : TimeUnit::none;
}

// Beside a time, a number counts as one if it falls into the years 2008 to 2103.
TimeUnit unit_beside_time(const Expression& operand) {
  const double number = number_written(operand);
  if (number >= 1.2e9 && number < 4.2e9) return TimeUnit::seconds;
  return number >= 1.2e12 && number < 4.2e12 ? TimeUnit::milliseconds : time_unit_of(operand);
}

std::string_view words_for(TimeUnit unit) {
  if (unit >= TimeUnit::days) return "a Julian day";
  return unit == TimeUnit::seconds ? "in seconds" : "in milliseconds";
}

Status check_units(Draft& draft, const std::vector<const Expression*>& operands, bool compares) {
  const auto timed = std::ranges::find_if(operands, [](auto* each) { return time_unit_of(*each) != TimeUnit::none; });
  if (timed == operands.end()) return Ok{};
  const TimeUnit unit = time_unit_of(**timed);
  for (const Expression* operand : operands)
    if (const TimeUnit other = compares ? unit_beside_time(*operand) : time_unit_of(*operand);
        other != TimeUnit::none && std::min(other, TimeUnit::days) != std::min(unit, TimeUnit::days))
      return draft.refuse_if_strict(*operand,
                                    "{} is {}, but {} is {}; multiply seconds by 1000, or write a condition such as "
                                    "event_time > datetime('now', '-1 hour')",
                                    draft.written(**timed), words_for(unit), draft.written(*operand), words_for(other));
  return Ok{};
}

// The offset would turn the text into UTC, while the other side stays the clock of its zone.
Status check_offsets(Draft& draft, const std::vector<const Expression*>& operands) {
  const auto local = std::ranges::find_if(operands, [](const Expression* each) {
    const Expression& call = plain(*each);
    return calls(call, {"local_time"}) && call.operands.size() == 2 && literal_text(call.operands[1]) != "UTC";
  });
  if (local == operands.end()) return Ok{};
  for (const Expression* operand : operands)
    if (const auto time = text::parse_iso8601(literal_text(*operand)); time && time->offset_minutes)
      return draft.refuse_if_strict(*operand,
                                    "{} has no UTC offset, but {} has one; leave it out, or compare with event_time",
                                    draft.written(**local), draft.written(*operand));
  return Ok{};
}

// SQLite would take a date for its year.
Status check_arithmetic(Draft& draft, const Expression& expression) {
  if (!takes_numbers(expression) && !is_cast_to_number(expression)) return Ok{};
  for (const Expression& operand : expression.operands) {
    // CAST(time(x) AS INTEGER) is a known way to the hour.
    const bool is_date = is_clock_keyword(plain(operand)) || date_form_of(operand) != DateForm::none ||
                         (operand.kind == Kind::time && plain(operand).column != nullptr);
    if (operand.kind == Kind::instant || (is_date && draft.query.is_question() && is_operation(expression, {"+", "-"})))
      return draft.refuse(operand,
                          "{0} is a time, not a number; write date({0}, '-7 days'), date({0}, (-n) || ' days') or "
                          "datetime({0}, '+5 minutes') to move it; {1}",
                          draft.written(operand), advice_on_distances);
  }
  return Ok{};
}

// SQLite would give each row a frame of its own.
Status check_frame(const Draft& draft, const Expression& call) {
  if (call.order.size() != 1 || !draft.reads_instants || date_form_of(call.order[0]) == DateForm::none) return Ok{};
  bool is_range = false;
  for (std::size_t i = call.order[0].last + 1; i < draft.tokens.size() && !draft.tokens[i].is(")"); ++i) {
    is_range |= draft.tokens[i].is("range");
    if (is_range && draft.tokens[i].is("0"))
      return draft.refuse(call.order[0],
                          "RANGE needs a number; for a frame in seconds write ORDER BY unixepoch({0}), and for one in "
                          "days ORDER BY round(julianday(date({0})) - julianday('2000-01-01'))",
                          draft.written(call.order[0]));
  }
  return Ok{};
}

}  // namespace

TimeUnit time_unit_of(const Expression& expression) {
  const Expression& inner = plain(expression);
  if (inner.column != nullptr) return inner.column->unit;
  if (inner.select) return inner.select->columns.empty() ? TimeUnit::none : inner.select->columns[0].unit;
  if (calls(inner, Trait::gives_milliseconds)) return TimeUnit::milliseconds;
  if (gives_seconds(inner)) return TimeUnit::seconds;
  if (calls(inner, {"julianday"})) return takes_day(inner) ? TimeUnit::calendar_days : TimeUnit::days;
  if (is_cast_to_number(inner)) return time_unit_of(inner.operands[0]);
  if (is_operation(inner, {"+", "-", "*", "/"}) && inner.operands.size() == 2) return unit_of_arithmetic(inner);
  std::optional<TimeUnit> common;
  for (const Expression* choice : alternatives(inner)) {
    if (choice->form == Expression::Form::null) continue;
    const TimeUnit unit = time_unit_of(*choice);
    common = common.value_or(unit) == unit ? unit : TimeUnit::none;
  }
  return common.value_or(TimeUnit::none);
}

// Beside the Julian day of an instant, a date stands for its local midnight again.
void count_calendar_days(Draft& draft, const Expression& expression) {
  if (!draft.reads_instants || !draft.query.zone) return;
  if (calls(expression, {"julianday"}) && takes_day(expression)) draft.call("calendar_day", expression);
  const auto is_instant = [](const Expression& each) { return time_unit_of(each) == TimeUnit::days; };
  if (is_operation(expression, {"in"}) ||
      (!is_date_function(expression) && std::ranges::none_of(expression.operands, is_instant)))
    return;
  for (const Expression& operand : expression.operands)
    if (time_unit_of(operand) == TimeUnit::calendar_days) draft.call("instant_day", operand);
}

Status check_times(Draft& draft, const Expression& expression) {
  TRY(check_frame(draft, expression));
  // compare_like_with_like() has better advice for CAST(event_time AS DATE).
  if (!is_cast_to_missing_type(expression)) TRY(check_arithmetic(draft, expression));
  if (is_operation(expression, {"-"}) && expression.operands.size() == 2)
    return check_units(draft, {&expression.operands.front(), &expression.operands.back()}, false);
  const std::vector<const Expression*> compared = compared_operands(expression);
  TRY(check_offsets(draft, compared));
  return check_units(draft, compared, true);
}

}  // namespace edgelog::streams
