#include "streams/ask/shortcut.h"

#include <algorithm>
#include <cmath>

#include "common/text/strings.h"
#include "streams/ask/fold_plan.h"
#include "streams/ask/topic_use.h"
#include "streams/query/cells.h"
#include "streams/query/flat_json.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {
namespace {

bool limit_number(const TopicUse& use, const Expression& subject, std::string_view comparison,
                  const Expression& constant, Shortcut& filter) {
  const std::string field = use.field_in(subject);
  const auto bound =
      field.empty() || !use.is_column(subject, plain(subject).name) ? std::nullopt : use.number_in(constant);
  if (!bound) return false;
  Shortcut::Number& number = filter.number_for(plain(subject).name, field);
  if (comparison[0] != '<')
    number.least = std::max(number.least, comparison == ">" ? std::nextafter(*bound, HUGE_VAL) : *bound);
  if (comparison[0] != '>')
    number.greatest = std::min(number.greatest, comparison == "<" ? std::nextafter(*bound, -HUGE_VAL) : *bound);
  filter.way = Shortcut::Way::filter;
  return true;
}

// Returns whether the condition is nothing but such limits.
bool add_to_filter(const TopicUse& use, const Expression& enclosed, Shortcut& filter) {
  const Expression& condition = plain(enclosed);
  const std::vector<Expression>& operands = condition.operands;
  if (condition.negated) return false;
  if (is_operation(condition, {"and"})) {
    bool is_whole = true;
    for (const Expression& operand : operands) is_whole &= add_to_filter(use, operand, filter);
    return is_whole;
  }
  if (is_operation(condition, {"between"}) && operands.size() == 3) {
    const bool has_least = limit_number(use, operands[0], ">=", operands[1], filter);
    return limit_number(use, operands[0], "<=", operands[2], filter) && has_least;
  }
  return is_operation(condition, {"=", "<", "<=", ">", ">="}) &&
         (limit_number(use, operands[0], condition.name, operands[1], filter) ||
          limit_number(use, operands[1], mirrored(condition.name), operands[0], filter));
}

struct PlannedFilter {
  Shortcut filter;
  bool is_whole_condition = false;
};

PlannedFilter plan_filter(const Question& question, const std::string& topic) {
  // A window whose events all fail the condition would still answer.
  if (!question.window.empty() && may_answer_without_records(question.sql)) return {};
  PlannedFilter planned;
  int uses = 0;
  for_each_use(question.sql, topic, [&](const TopicUse& use) {
    ++uses;
    if (use.where() != nullptr) planned.is_whole_condition = add_to_filter(use, *use.where(), planned.filter);
  });
  return uses == 1 ? planned : PlannedFilter{};
}

// Any other part of the WHERE has to see the partial rows, since it may cause a note or a refusal.
void limit_fold(const PlannedFilter& planned, Shortcut& fold) {
  if (!planned.is_whole_condition) return;
  for (const Shortcut::Number& limited : planned.filter.numbers) {
    const auto number = std::ranges::find(fold.numbers, limited.column, &Shortcut::Number::column);
    if (number == fold.numbers.end()) continue;
    number->least = limited.least;
    number->greatest = limited.greatest;
  }
}

}  // namespace

Shortcut::Number& Shortcut::number_for(const std::string& column, const std::string& field) {
  const auto found = std::ranges::find(numbers, column, &Number::column);
  return found != numbers.end() ? *found : numbers.emplace_back(Number{column, field});
}

bool Shortcut::may_fit(const Survey& survey) const {
  const auto is_number = [&](const Number& number) {
    return number.field.empty() || survey.may_be_number(number.field);
  };
  return std::ranges::all_of(numbers, is_number) &&
         std::ranges::none_of(no_fields, [&](const std::string& name) { return survey.has_field(name); });
}

bool Shortcut::fits(const Source& source) const {
  const auto is_number = [&](const Number& number) {
    const auto field =
        std::ranges::find(source.fields, number.field.empty() ? number.column : number.field, &Field::name);
    return field != source.fields.end() && (field->type == Type::number || field->type == Type::reading);
  };
  const auto is_unexpected = [&](const Field& field) { return no_fields.contains(text::lower_case(field.name)); };
  return way == Way::none ||
         (std::ranges::all_of(numbers, is_number) && std::ranges::none_of(source.declared, is_unexpected) &&
          source.counters.empty() == works_in_scan());
}

std::vector<Shortcut> shortcuts_of(const Question& question, const Query& outline, const std::string& directory) {
  std::vector<Shortcut> all(outline.sources.size());
  const auto needs_every_row = [](const Token& token) {
    return token.text == "previous" || token.text == "rowid" || token.text == "_rowid_" || token.text == "oid";
  };
  if (std::ranges::any_of(tokens_of(question.sql), needs_every_row)) return all;
  for (std::size_t i = 0; i < all.size(); ++i) {
    all[i] = plan_fold(question, outline, outline.sources[i].topic, directory);
    // consumption() needs the readings that fail the condition too.
    if (outline.silence > 0) continue;
    const PlannedFilter planned = plan_filter(question, outline.sources[i].topic);
    if (all[i])
      limit_fold(planned, all[i]);
    else
      all[i] = planned.filter;
  }
  return all;
}

double reading_in(const json::Value& value) {
  if (value.kind == json::Kind::number) return real_of(value.raw).value_or(no_number);
  std::string packed;
  add_value(packed, Type::reading, value);
  std::string_view rest = packed;
  const Cell cell = take_cell(rest);
  return cell.tag == Cell::is_real ? cell.real : no_number;
}

}  // namespace edgelog::streams
