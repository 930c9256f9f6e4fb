// A bare column is one that a grouping SELECT neither groups by nor aggregates. SQLite takes it from the row of the
// only min() or max(), and otherwise from any row.
#include <fmt/format.h>

#include <algorithm>

#include "common/text/numbers.h"
#include "streams/sql/kinds.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

std::string qualified(const FromItem& item, std::string_view column) {
  return (item.alias.empty() ? "" : sqlite::identifier(item.alias) + '.') + sqlite::identifier(column);
}

bool has_time(const FromItem& item) { return find_column(item, "time_ms") != nullptr; }

bool is_time_column(const Column* column) {
  return column != nullptr &&
         (column->name == "time_ms" || (column->origin == Column::Origin::topic && column->stored_name == "time_ms"));
}

bool same_expression(const Expression& first, const Expression& second) {
  const Expression &one = plain(first), &other = plain(second);
  if (one.column != nullptr || other.column != nullptr) return one.column == other.column;
  return one.form == other.form && one.name == other.name && one.negated == other.negated && !one.select &&
         std::ranges::equal(one.operands, other.operands, same_expression);
}

// The first table with a time among those that the expression reads.
const FromItem* timed_item(const Expression& expression) {
  if (expression.item != nullptr && has_time(*expression.item)) return expression.item;
  for (const Expression& operand : expression.operands)
    if (const FromItem* item = timed_item(operand)) return item;
  return nullptr;
}

class BareColumns {
 public:
  BareColumns(Draft& draft, const SelectCore& core) : draft_(draft), core_(core) {}

  Status settle(const std::vector<Expression>& order) {
    for (const ResultItem& result : core_.results) collect(result.expression);
    for (const auto* clause : {&core_.having, &core_.windows, &order})
      for (const Expression& expression : *clause) collect(expression);
    if (aggregates_.empty() && core_.group.empty()) return Ok{};
    for (const Expression* aggregate : aggregates_)
      if (calls(*aggregate, {"min", "max"}) &&
          std::ranges::none_of(extremes_, [&](const Expression* each) { return same_expression(*each, *aggregate); }))
        extremes_.push_back(aggregate);
    for (const Expression* bare : bare_)
      TRY(bare->form == Expression::Form::star ? settle_star(*bare) : settle(*bare, {}));
    // The WHERE of a subquery allows no aggregate itself.
    for (const Expression* bare : looked_up_) TRY(settle(*bare, {"(SELECT ", ")"}));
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

  void collect(const Expression& expression) {
    if (is_aggregate(expression)) return aggregates_.push_back(&expression);
    if (expression.aliased != nullptr || is_grouped(expression)) return;
    if (is_ours(expression) || expression.form == Expression::Form::star) bare_.push_back(&expression);
    for (const auto* list : {&expression.operands, &expression.filter, &expression.partition, &expression.order})
      for (const Expression& each : *list) collect(each);
    if (expression.select)
      for (const SelectCore& inner : expression.select->cores)
        for (const Expression& condition : inner.conditions)
          if (std::ranges::none_of(inner.from, has_time)) collect_in_lookup(condition);
  }

  // A subquery that looks a bare column up in a table.
  void collect_in_lookup(const Expression& expression) {
    if (is_ours(expression) && !is_grouped(expression)) looked_up_.push_back(&expression);
    for (const Expression& operand : expression.operands) collect_in_lookup(operand);
  }

  bool is_ours(const Expression& expression) const {
    return std::ranges::any_of(core_.from, [&](const FromItem& item) { return &item == expression.item; });
  }

  bool is_grouped(const Expression& expression) const {
    return expression.form != Expression::Form::star && std::ranges::any_of(core_.group, [&](const Expression& term) {
             return same_expression(meaning_of(term), expression);
           });
  }

  Status settle(const Expression& bare, const Wrapping& outer) {
    const auto wrapping = choose_row(bare, *bare.item, *bare.column);
    if (!wrapping) return wrapping.error();
    if (!wrapping->before.empty())
      draft_.wrap_column(bare, outer.before + wrapping->before, wrapping->after + outer.after);
    return Ok{};
  }

  Status settle_star(const Expression& star) {
    std::string list;
    for (const auto& [item, column] : columns_of_star(core_, star)) {
      const Column* const wanted = column;
      const bool grouped =
          std::ranges::any_of(core_.group, [&](const Expression& term) { return plain(term).column == wanted; });
      const auto wrapping = grouped ? Wrapping{} : choose_row(star, *item, *column);
      if (!wrapping) return wrapping.error();
      list += fmt::format("{}{}{}{} AS {}", list.empty() ? "" : ", ", wrapping->before, qualified(*item, column->name),
                          wrapping->after, sqlite::identifier(column->name));
    }
    for (std::size_t token = star.first; token <= star.last; ++token)
      draft_.replace(token, token == star.last ? list : " ");
    return Ok{};
  }

  Result<Wrapping> choose_row(const Expression& use, const FromItem& item, const Column& column) const {
    if (column.origin == Column::Origin::topic && column.stored_name == "window_start_ms") return Wrapping{};
    const bool is_key = column.kind == Kind::name && column.origin == Column::Origin::topic;
    const bool sums = std::ranges::any_of(aggregates_, [](const Expression* each) { return takes_numbers(*each); });
    if (is_key && core_.group.empty() && (sums || extremes_.size() != 1))
      return draft_.refuse(use,
                           "the SELECT aggregates all records of a window, but would give the result the key of only "
                           "one; add GROUP BY, or a constant such as 'all' AS key");
    if (extremes_.size() == 1) return row_of(*extremes_[0], false);
    std::vector<const Expression*> of_time;
    for (const Expression* extreme : extremes_)
      if (orders_in_time(*extreme)) of_time.push_back(extreme);
    if (of_time.size() == 1 && !is_key && column.origin != Column::Origin::table) return row_of(*of_time[0], true);
    if (is_time_column(&column) && !extremes_.empty())
      return draft_.refuse(use,
                           "with several min() and max(), it is open which record's time_ms is meant; write "
                           "max(time_ms) for the newest, or latest(time_ms, x) for the time of the greatest x");
    // One device that changes its room must not stop the query.
    if (const FromItem* topic = grouped_by_key_of(); topic != nullptr && !has_time(item))
      return Wrapping{"value_of_newest(", fmt::format(", {}, {}, {})", quoted_name(column),
                                                      qualified(*topic, "time_ms"), qualified(*topic, "rowid"))};
    if (is_key || !has_time(item)) return Wrapping{"only_value(", fmt::format(", {})", quoted_name(column))};
    return Wrapping{"value_at_max(", fmt::format(", {})", qualified(item, "time_ms"))};
  }

  const FromItem* grouped_by_key_of() const {
    for (const Expression& term : core_.group) {
      const Expression& grouped = plain(meaning_of(term));
      if (is_ours(grouped) && grouped.item->is_topic && grouped.name == "key") return grouped.item;
    }
    return nullptr;
  }

  static std::string quoted_name(const Column& column) {
    std::string name = column.name;
    std::erase(name, '\'');
    return fmt::format("'{}'", name);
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
};

Status add_time_argument(Draft& draft, const SelectCore& core, const Expression& call) {
  const FromItem* item = timed_item(call.operands[0]);
  if (const auto first = std::ranges::find_if(core.from, has_time); item == nullptr && first != core.from.end())
    item = &*first;
  if (item == nullptr)
    return draft.refuse(call, fmt::format("{0}() needs the column time_ms; select it in the subquery too, or write "
                                          "{0}(VALUE, TIME)",
                                          call.name));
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

}  // namespace

Status complete_aggregate(Draft& draft, const SelectCore& core, const Expression& expression) {
  if (calls(expression, {"percentile"})) return check_percent(draft, expression.operands[1]);
  if (!calls(expression, {"latest", "earliest"})) return Ok{};
  if (expression.operands.size() == 1) return add_time_argument(draft, core, expression);
  if (may_spell_number(expression.operands[1].kind)) draft.call("comparable", expression.operands[1]);
  return Ok{};
}

Status settle_bare_columns(Draft& draft, const SelectCore& core, const std::vector<Expression>& order) {
  return BareColumns(draft, core).settle(order);
}

}  // namespace edgelog::streams
