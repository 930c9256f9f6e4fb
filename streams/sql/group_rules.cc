// A bare column is one that a grouping SELECT neither groups by nor aggregates. SQLite takes it from the row of the
// only min() or max(), and otherwise from any row; these rules take the newest record instead.
#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

std::string qualified(const FromItem& item, std::string_view column) {
  return (item.alias.empty() ? "" : sqlite::identifier(item.alias) + '.') + sqlite::identifier(column);
}

bool has_time(const FromItem& item) { return find_column(item, "time_ms") != nullptr; }

bool is_time_column(const Column* column) {
  return column != nullptr && (column->name == "time_ms" || column->is_of_topic("time_ms"));
}

bool is_topic_key(const Column& column) { return column.kind == Kind::name && column.origin == Column::Origin::topic; }

bool same_expression(const Expression& first, const Expression& second) {
  const Expression &one = plain(first), &other = plain(second);
  if (one.column != nullptr || other.column != nullptr) return one.column == other.column;
  return one.form == other.form && one.name == other.name && one.negated == other.negated && !one.select &&
         std::ranges::equal(one.operands, other.operands, same_expression);
}

class BareColumns {
 public:
  BareColumns(Draft& draft, const SelectCore& core) : draft_(draft), core_(core) {}

  Status settle(const std::vector<Expression>& order, bool is_final) {
    for (const ResultItem& result : core_.results)
      if (!is_needed_before_grouping(result.expression)) collect(result.expression);
    for (const auto* clause : {&core_.having, &core_.windows, &order})
      for (const Expression& expression : *clause) collect(expression);
    if (aggregates_.empty() && core_.group.empty()) return Ok{};
    for (const Expression* aggregate : aggregates_)
      if (calls(*aggregate, Trait::extreme) &&
          std::ranges::none_of(extremes_, [&](const Expression* each) { return same_expression(*each, *aggregate); }))
        extremes_.push_back(aggregate);
    record_ = record_to_follow();
    for (const Expression* bare : bare_)
      TRY(bare->form == Expression::Form::star ? settle_star(*bare) : settle(*bare, Wrapping{}));
    // The WHERE of a subquery allows no aggregate itself.
    for (const Expression* bare : looked_up_) TRY(settle(*bare, Wrapping{"(SELECT ", ")"}));
    if (is_final && record_ == nullptr && extremes_.size() != 1)
      for (const ResultItem& result : core_.results) require_one_value(result.expression);
    return Ok{};
  }

 private:
  struct Wrapping {
    std::string before, after;
  };

  // GROUP BY 1 means the first result.
  const Expression& meaning_of(const Expression& term) const {
    if (term.form != Expression::Form::number) return is_operation(term, {"collate"}) ? term.operands[0] : term;
    return core_.results[std::clamp<std::size_t>(text::number_in<std::size_t>(term.name), 1, core_.results.size()) - 1]
        .expression;
  }

  // A result whose name is in WHERE, ON or GROUP BY cannot become an aggregate.
  bool is_needed_before_grouping(const Expression& result) const {
    const auto names_it = [&](const Expression& clause) {
      return find_part(clause, [&](const Expression& each) { return each.aliased == &result; }) != nullptr;
    };
    return std::ranges::any_of(core_.conditions, names_it) || std::ranges::any_of(core_.group, names_it);
  }

  void collect(const Expression& expression) {
    if (is_aggregate(expression)) return aggregates_.push_back(&expression);
    if (expression.aliased != nullptr || is_grouped(expression) || is_window_start(expression)) return;
    if (core_.has(expression.item) || expression.form == Expression::Form::star) bare_.push_back(&expression);
    for (const auto* list : {&expression.operands, &expression.filter, &expression.partition, &expression.order})
      for (const Expression& each : *list) collect(each);
    if (expression.select)
      for (const SelectCore& inner : expression.select->cores)
        for (const Expression& condition : inner.conditions)
          if (std::ranges::none_of(inner.from, has_time)) collect_in_lookup(condition);
  }

  // A subquery that looks a bare column up in a table.
  void collect_in_lookup(const Expression& expression) {
    if (is_aggregate(expression) || is_grouped(expression) || is_window_start(expression)) return;
    if (core_.has(expression.item)) looked_up_.push_back(&expression);
    for (const Expression& operand : expression.operands) collect_in_lookup(operand);
  }

  bool is_grouped(const Expression& expression) const {
    return expression.form != Expression::Form::star && std::ranges::any_of(core_.group, [&](const Expression& term) {
             const Expression& grouped = plain(meaning_of(term));
             const bool same_text =
                 expression.column == nullptr && draft_.written(grouped) == draft_.written(plain(expression));
             return same_text || same_expression(grouped, expression);
           });
  }

  // The table whose newest record gives keys and the columns of other tables. Null leaves them to SQLite.
  const FromItem* record_to_follow() const {
    for (const Expression& term : core_.group) {
      const Expression& grouped = plain(meaning_of(term));
      if (core_.has(grouped.item) && grouped.item->is_topic && grouped.name == "key") return grouped.item;
    }
    for (const auto* list : {&bare_, &looked_up_})
      for (const Expression* bare : *list) {
        if (bare->item != nullptr && has_time(*bare->item) && !is_topic_key(*bare->column)) return bare->item;
        const auto timed = std::ranges::find_if(core_.from, has_time);
        if (bare->form == Expression::Form::star && timed != core_.from.end()) return &*timed;
      }
    return nullptr;
  }

  Status settle(const Expression& bare, const Wrapping& outer) {
    const auto wrapping = TAKE(choose_row(bare, *bare.item, *bare.column));
    if (!wrapping.before.empty())
      draft_.wrap_column(bare, outer.before + wrapping.before, wrapping.after + outer.after);
    return Ok{};
  }

  Status settle_star(const Expression& star) {
    std::string list;
    for (const auto& [item, column] : columns_of_star(core_, star)) {
      const Column* const wanted = column;
      const bool grouped =
          std::ranges::any_of(core_.group, [&](const Expression& term) { return plain(term).column == wanted; });
      const auto wrapping = TAKE(grouped ? Wrapping{} : choose_row(star, *item, *column));
      list += fmt::format("{}{}{}{} AS {}", list.empty() ? "" : ", ", wrapping.before, qualified(*item, column->name),
                          wrapping.after, sqlite::identifier(column->name));
    }
    draft_.replace(star, list);
    return Ok{};
  }

  Result<Wrapping> choose_row(const Expression& use, const FromItem& item, const Column& column) const {
    const bool sums = std::ranges::any_of(aggregates_, [](const Expression* each) { return takes_numbers(*each); });
    if (is_topic_key(column) && core_.group.empty() && (sums || extremes_.size() != 1))
      return draft_.refuse(use,
                           "the SELECT aggregates all records of a window, but would give the result the key of only "
                           "one; add GROUP BY, or a constant such as 'all' AS key");
    if (extremes_.size() == 1) return row_of(*extremes_[0], false);
    if (record_ == nullptr) return Wrapping{};
    std::vector<const Expression*> of_time;
    for (const Expression* extreme : extremes_)
      if (orders_in_time(*extreme)) of_time.push_back(extreme);
    if (of_time.size() == 1 && column.origin != Column::Origin::table) return row_of(*of_time[0], true);
    const bool is_result =
        std::ranges::any_of(core_.results, [&](const ResultItem& result) { return &result.expression == &use; });
    if (is_time_column(&column) && !extremes_.empty() && is_result)
      return draft_.refuse(use,
                           "with several min() and max(), it is open which record's time_ms is meant; write "
                           "max(time_ms) for the newest, or latest(time_ms, x) for the time of the greatest x");
    const FromItem& timed = has_time(item) ? item : *record_;
    const std::string row = timed.is_topic ? ", " + qualified(timed, "rowid") : "";
    return Wrapping{"value_at_max(", fmt::format(", {}{})", qualified(timed, "time_ms"), row)};
  }

  // If this result has several values in a group, SQLite's choice is certainly arbitrary. No other case may stop a
  // query, because an aggregate, a subquery or a later clause can make the choice irrelevant.
  void require_one_value(const Expression& result) {
    const auto is_bare = [&](const Expression& each) { return each.column && std::ranges::count(bare_, &each) > 0; };
    const auto is_complex = [](const Expression& each) { return is_aggregate(each) || each.over || each.select; };
    if (!find_part(result, is_bare) || find_part(result, is_complex) || result.kind == Kind::from_json) return;
    std::string name;
    for (const char letter : draft_.written(result)) name.append(letter == '\'' ? 2 : 1, letter);
    draft_.wrap(result, "only_value(", fmt::format(", '{}')", name));
  }

  static bool orders_in_time(const Expression& extreme) {
    const Expression& argument = plain(extreme.operands[0]);
    return is_time_column(argument.column) || argument.is(Expression::Form::column, "rowid");
  }

  // Among records of the same millisecond, SQLite's max() stays with the first, and the newest is the last.
  Wrapping row_of(const Expression& extreme, bool among_others) const {
    if (!among_others && (extreme.name == "min" || !is_time_column(plain(extreme.operands[0]).column))) return {};
    const std::string filter =
        extreme.filter.empty() ? "" : fmt::format(" FILTER (WHERE {})", draft_.text(extreme.filter[0]));
    return {fmt::format("value_at_{}(", extreme.name),
            fmt::format(", {}){}", draft_.text(extreme.operands[0]), filter)};
  }

  Draft& draft_;
  const SelectCore& core_;
  std::vector<const Expression*> bare_, looked_up_, aggregates_;
  std::vector<const Expression*> extremes_;  // the different calls of min() and max()
  const FromItem* record_ = nullptr;         // see record_to_follow()
};

Status add_time_argument(Draft& draft, const SelectCore& core, const Expression& call) {
  const Expression* const timed =
      find_part(call.operands[0], [](auto& each) { return each.item && has_time(*each.item); });
  const FromItem* item = timed != nullptr ? timed->item : nullptr;
  if (const auto first = std::ranges::find_if(core.from, has_time); item == nullptr && first != core.from.end())
    item = &*first;
  if (item == nullptr)
    return draft.refuse(call,
                        "{0}() needs the column time_ms; select it in the subquery too, or write "
                        "{0}(VALUE, TIME)",
                        call.name);
  draft.wrap(call.operands[0], "", ", " + qualified(*item, "time_ms"));
  return Ok{};
}

Status check_percent(const Draft& draft, const Expression& percent) {
  const bool negative = is_operation(percent, {"-"}) && percent.operands.size() == 1;
  if (percent.form != Expression::Form::number && !negative) return Ok{};
  const double value = text::number_in(percent.name, -1.0);
  if (value == 0 || (value >= 1 && value <= 100)) return Ok{};
  return draft.refuse(
      percent, "percentile() takes a percentage from 0 to 100; write 95, not 0.95, and 1.0 / 2 for half a percent");
}

bool is_input_named(const Expression& expression, const std::string& name) {
  return expression.column != nullptr && expression.table.empty() && expression.name == name;
}

// Aggregates and subqueries are expected to read the input, so it does not look into them.
const Expression* find_input_named(const Expression& expression, const std::string& name) {
  if (is_input_named(expression, name)) return &expression;
  if (is_aggregate(expression) || calls(expression, Trait::extreme)) return nullptr;
  for (const Expression& operand : expression.operands)
    if (const Expression* found = find_input_named(operand, name)) return found;
  return nullptr;
}

}  // namespace

Status check_aliases(const Draft& draft, const SelectCore& core) {
  for (const ResultItem& result : core.results) {
    if (!result.alias) continue;
    const Token& alias = draft.tokens[*result.alias];
    if (result.expression.is(Expression::Form::column, alias.text) || calls(result.expression, {"window_start_ms"}))
      continue;
    if (draft.query.windows && alias.text == "window_start_ms")
      return draft.query.sql_error(Code::invalid, "each result gets its window's window_start_ms; choose another name",
                                   alias.at);
    const Expression* use = core.having.empty() ? nullptr : find_input_named(core.having[0], alias.text);
    for (const Expression& term : core.group)
      if (is_input_named(term, alias.text)) use = &term;
    if (use != nullptr)
      return draft.refuse(*use,
                          "{0} names both a result column and an input column, and SQLite would take "
                          "the input; repeat the result's expression here, or write TABLE.{0}",
                          alias.text);
  }
  return Ok{};
}

Status complete_aggregate(Draft& draft, const SelectCore& core, const Expression& expression) {
  if (calls(expression, {"percentile"})) return check_percent(draft, expression.operands[1]);
  if (!calls(expression, Trait::picks_by_time)) return Ok{};
  if (expression.operands.size() == 1) return add_time_argument(draft, core, expression);
  if (expression.operands[1].kind == Kind::instant) draft.call("instant_ms", expression.operands[1]);
  if (may_spell_number(expression.operands[1].kind)) draft.call("comparable", expression.operands[1]);
  return Ok{};
}

Status settle_bare_columns(Draft& draft, const SelectCore& core, const std::vector<Expression>& order, bool is_final) {
  return BareColumns(draft, core).settle(order, is_final);
}

}  // namespace edgelog::streams
