// Rewrites a SELECT where SQLite's habits would give a wrong value. It resolves each name, infers the kind of each
// expression, and applies the rules of rules.h. docs/internals/decisions/sql.md gives the reasons.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/api.h"
#include "streams/sql/compile.h"
#include "streams/sql/event_columns.h"
#include "streams/sql/field_origins.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

constexpr std::array<std::string_view, 6> columns_in_milliseconds{"time_ms",  "window_start_ms",  "window_end_ms",
                                                                  "until_ms", "session_start_ms", "session_end_ms"};

// https://sqlite.org/datatype3.html#determination_of_column_affinity
Kind kind_of_declared(std::string_view declared, Column::Origin origin) {
  const std::string type = text::upper_case(declared);
  const auto has = [&](std::string_view part) { return type.find(part) != std::string::npos; };
  const bool topic = origin == Column::Origin::topic;
  if (type == json_column_type) return Kind::json;
  if (type == boolean_column_type) return Kind::boolean;
  if (topic && type == instant_column_type) return Kind::instant;
  if (has("INT")) return Kind::number;
  if (has("CHAR") || has("CLOB") || has("TEXT")) return topic ? Kind::text : Kind::name;
  return has("REAL") || has("FLOA") || has("DOUB") ? Kind::real : Kind::unknown;
}

std::vector<Column> stored_columns(sqlite::Database& database, const Query& query, const std::string& name) {
  const auto named = [&](const auto& each) { return text::lower_case(each.name) == name; };
  const auto table = std::ranges::find_if(query.tables, named);
  Column::Origin origin = table == query.tables.end() ? Column::Origin::computed : Column::Origin::table;
  if (std::ranges::any_of(query.sources, named)) origin = Column::Origin::topic;
  std::vector<Column> columns;
  auto list = database.prepare("SELECT name, type, hidden FROM pragma_table_xinfo(?)");
  if (!list) return columns;
  list->bind(1, std::string_view(name));
  for (auto row = list->step(); row && *row; row = list->step()) {
    Column& column =
        columns.emplace_back(Column{std::string(list->text(0)), kind_of_declared(list->text(1), origin), origin});
    column.table = origin == Column::Origin::table ? table->name : name;
    column.stored_name = column.name;
    column.is_carried = origin == Column::Origin::table;
    if (column.kind == Kind::instant) column.date_form = DateForm::instant;
    column.hidden = list->integer(2) != 0;
    column.has_whole_numbers = list->text(1) == whole_column_type;
    column.has_dates = list->text(1) == date_column_type;
    // The hidden texts of a topic are the parts of its key.
    if (origin == Column::Origin::topic && (column.name == "key" || (column.hidden && column.kind == Kind::text)))
      column.kind = Kind::name;
    if (origin == Column::Origin::topic && std::ranges::count(columns_in_milliseconds, column.name) > 0)
      column.unit = TimeUnit::milliseconds;
    if (origin == Column::Origin::computed && column.name == "value") column.kind = Kind::from_json;  // json_each()
    column.is_reading = origin == Column::Origin::topic && (column.kind == Kind::text || column.kind == Kind::json);
  }
  return columns;
}

// A condition or a count passes no value on.
bool is_carried(const Expression& expression) {
  const Expression& inner = plain(expression);
  if (inner.column != nullptr) return inner.column->is_carried;
  if (inner.select) return !inner.select->columns.empty() && inner.select->columns[0].is_carried;
  if (calls(inner, {"previous"})) return true;
  if (is_truth_value(inner) || calls(inner, {"count"})) return false;
  const std::vector<const Expression*> choices = alternatives(inner);
  if (choices.empty()) return std::ranges::any_of(inner.operands, is_carried);
  return std::ranges::any_of(choices, [](const Expression* each) { return is_carried(*each); });
}

// The names that an expression can see.
struct Scope {
  const Scope* outer = nullptr;
  SelectTree* tree = nullptr;
  const SelectCore* core = nullptr;
  enum class Aliases : unsigned char { hidden, after_columns, before_columns } aliases = Aliases::hidden;
};

// In `device NOT IN (SELECT device FROM climate)`, SQLite finds the outer table's column, so the topic gets none. That
// is the author's intent in a subquery that compares it with the key.
Status check_outer_name(Draft& draft, const SelectCore& core, const Expression& name, const Expression* parent) {
  if (!name.correlated || !name.table.empty() || !event_column_named(name.name)) return Ok{};
  const auto topic = std::ranges::find_if(core.from, &FromItem::is_topic);
  if (topic == core.from.end()) return Ok{};
  const bool is_pointless = parent == nullptr || std::ranges::count(parent->operands, name.name, &Expression::name) > 1;
  const bool reads_key = std::ranges::any_of(core.conditions, [](const Expression& condition) {
    return find_part(condition, [](const Expression& part) { return part.is(Expression::Form::column, "key"); }) !=
           nullptr;
  });
  if (!is_pointless && (reads_key || !draft.query.is_question())) return Ok{};
  return draft.refuse_if_strict(name,
                                "{0} would be the column of the outer SELECT here; write {1}.{0} for that of the topic",
                                name.name, topic->alias);
}

class Resolver {
 public:
  Resolver(Draft& draft, sqlite::Database& database) : draft_(draft), database_(database) {}

  // `is_value`: the SELECT is part of an expression, and gives no table.
  Status visit(SelectTree& tree, const Scope* outer, bool is_value = false) {
    const Scope scope{outer, &tree};
    for (SelectTree::With& with : tree.with) TRY(visit(with, scope));
    std::vector<Expression> no_order;
    std::vector<std::vector<Column>> columns;
    for (SelectCore& core : tree.cores) {
      TRY(visit(core, tree.cores.size() == 1 ? tree.order : no_order, {&scope, nullptr, &core}));
      share_joined_origins(core);
      columns.push_back(add_columns(tree, core));
      for (const ResultItem& result : core.results)
        if (!is_value && name_of(result) != "key") passes_extracted_json(draft_, result.expression);
    }
    note_compound_order(draft_, tree);
    if (tree.cores.size() > 1) settle_compound(draft_, tree, columns);
    return Ok{};
  }

 private:
  // A table of WITH may read a later one, so each is visited when it is first needed.
  Status visit(SelectTree::With& with, const Scope& defining) {
    if (std::exchange(with.is_entered, true)) return Ok{};
    TRY(visit(*with.select, &defining));
    with.is_resolved = true;
    return Ok{};
  }

  Status visit(SelectCore& core, std::vector<Expression>& order, Scope scope) {
    for (FromItem& item : core.from) TRY(visit(item, scope));
    TRY(check_joined_dates(draft_, core));
    for (ResultItem& result : core.results) TRY(visit(result.expression, scope));
    scope.aliases = Scope::Aliases::after_columns;
    for (auto* clause : {&core.conditions, &core.group, &core.having, &core.windows})
      for (Expression& expression : *clause) TRY(visit(expression, scope));
    for (Expression& term : order) {
      scope.aliases =
          term.form == Expression::Form::column ? Scope::Aliases::before_columns : Scope::Aliases::after_columns;
      TRY(visit(term, scope));
      if (const std::size_t place = text::number_in<std::size_t>(term.name);
          term.form == Expression::Form::number && place > 0 && place <= core.results.size())
        term.aliased = &core.results[place - 1].expression;
    }
    TRY(check_aliases(draft_, core));
    const SelectTree& tree = *scope.outer->tree;
    const bool is_outermost = scope.outer->outer == nullptr, is_compound = tree.cores.size() > 1;
    TRY(settle_bare_columns(draft_, core, order,
                            is_outermost && !is_compound && !tree.has_limit && core.having.empty()));
    for (const Expression& term : order) settle_order(draft_, term);
    for (const auto* clause : {&core.conditions, &core.having})
      for (const Expression& condition : *clause) test_as_number(draft_, condition);
    for (const Expression& condition : core.conditions) index_joined_expressions(draft_, core, condition);
    for (const ResultItem& result : core.results)
      finish_result(core, result, is_outermost && (!order.empty() || is_compound));
    return Ok{};
  }

  Status visit(FromItem& item, const Scope& scope) {
    TRY(check_join_words(draft_, item));
    for (Expression& argument : item.arguments) TRY(visit(argument, scope));
    if (!item.arguments.empty()) draft_.wrap(item.arguments.front(), "quote_wide_integers(", ")");  // json_each()
    if (item.select) {
      TRY(visit(*item.select, scope.outer));
      item.columns = item.select->columns;
      item.is_subquery = true;
    } else if (const auto [with, defining] = find_with(item.name, &scope); with != nullptr) {
      TRY(visit(*with, *defining));
      with->select->is_recursive |= !with->is_resolved;
      item.columns = with->select->columns;
      item.is_subquery = with->is_resolved;
      if (!with->columns.empty()) item.columns.resize(with->columns.size());
      for (std::size_t i = 0; i < with->columns.size(); ++i) item.columns[i].name = with->columns[i];
    } else {
      item.columns = stored_columns(database_, draft_.query, item.name);
      set_stored_origins(draft_.query, item);
      item.is_topic = !item.columns.empty() && item.columns[0].origin == Column::Origin::topic;
      for (Column& column : item.columns) {
        column.is_reading |= column.kind == Kind::from_json && std::ranges::any_of(item.arguments, is_reading);
        column.is_carried |= std::ranges::any_of(item.arguments, is_carried);
      }
    }
    return Ok{};
  }

  Status visit(Expression& expression, const Scope& scope, const Expression* parent = nullptr) {
    for (auto* list : {&expression.operands, &expression.filter, &expression.partition, &expression.order})
      for (Expression& each : *list) TRY(visit(each, scope, &expression));
    TRY(read_words(draft_, expression));
    if (expression.select) {
      TRY(visit(*expression.select, &scope, true));
      if (!expression.select->columns.empty()) expression.kind = expression.select->columns[0].kind;
    } else if (expression.form == Expression::Form::column) {
      resolve(expression, scope);
    } else {
      expression.kind = infer_kind(expression);
    }
    return apply_rules(expression, *scope.core, parent);
  }

  static bool tests_null(const Expression& expression) {
    return calls(expression, Trait::replaces_null) || is_operation(expression, {"isnull"}) ||
           (is_operation(expression, {"is"}) && expression.operands[1].form == Expression::Form::null);
  }

  Status apply_rules(const Expression& expression, const SelectCore& core, const Expression* parent) {
    // An empty OVER () needs no sorting, so the query plan does not show it.
    if (expression.over && !draft_.query.windows && std::ranges::any_of(core.from, &FromItem::is_topic))
      return needs_window(draft_.query, "has a function with OVER");
    read_window_start(draft_, expression, parent);
    TRY(check_outer_name(draft_, core, expression, parent));
    TRY(check_times(draft_, expression));
    TRY(compare_like_with_like(draft_, expression));
    compute_with_numbers(draft_, expression, parent);
    TRY(check_question(draft_, expression, parent));
    keep_fraction(draft_, expression);
    extract_exactly(draft_, expression);
    nest_json(draft_, expression);
    for (const Expression& condition : expression.filter) test_as_number(draft_, condition);
    for (const Expression& term : expression.order) settle_order(draft_, term);
    TRY(check_dates(draft_, database_, expression, parent != nullptr && tests_null(*parent)));
    count_calendar_days(draft_, expression);
    TRY(complete_aggregate(draft_, core, expression));
    return merge_partial_rows(draft_, core, expression);
  }

  // Also returns the scope that defines it.
  static std::pair<SelectTree::With*, const Scope*> find_with(const std::string& name, const Scope* scope) {
    for (; scope != nullptr; scope = scope->outer)
      for (std::size_t i = 0; scope->tree != nullptr && i < scope->tree->with.size(); ++i)
        if (scope->tree->with[i].name == name) return {&scope->tree->with[i], scope};
    return {};
  }

  void resolve(Expression& name, const Scope& innermost) const {
    for (const Scope* scope = &innermost; scope != nullptr; scope = scope->outer) {
      if (scope->core == nullptr) continue;
      if (scope->aliases == Scope::Aliases::before_columns && resolve_alias(name, *scope->core)) return;
      for (const FromItem& item : scope->core->from) {
        if (!name.table.empty() && name.table == item.join_alias && name.kind == Kind::unknown)
          if (const Column* const joined = find_column(item, name.name)) name.kind = joined->kind;
        name.column = name.table.empty() || name.table == item.alias ? find_column(item, name.name) : nullptr;
        if (name.column == nullptr) continue;
        name.item = &item;
        name.correlated = scope != &innermost;
        name.kind = name.column->kind;
        if (name.column->extraction != nullptr) ++draft_.other_uses[name.column->extraction];
        return;
      }
      if (scope->aliases != Scope::Aliases::hidden && resolve_alias(name, *scope->core)) return;
    }
    if (name.name == "true" || name.name == "false" || name.name == "rowid") name.kind = Kind::number;
  }

  bool resolve_alias(Expression& name, const SelectCore& core) const {
    for (const ResultItem& result : core.results) {
      if (!name.table.empty() || !result.alias || draft_.tokens[*result.alias].text != name.name) continue;
      name.aliased = &result.expression;
      name.kind = result.expression.kind;
      const Column* const column = plain(result.expression).column;
      if (const Expression* extraction = column != nullptr ? column->extraction : &result.expression)
        ++draft_.other_uses[extraction];
      return true;
    }
    return false;
  }

  std::string name_of(const ResultItem& result) const {
    if (result.alias) return draft_.tokens[*result.alias].text;
    const Column* const column = plain(result.expression).column;
    return column != nullptr ? column->name : std::string(draft_.written(result.expression));
  }

  // `is_sorted`: the result leaves the query after a sort, which forgets whether json_extract() gave a nested value.
  void finish_result(const SelectCore& core, const ResultItem& result, bool is_sorted) {
    const Expression& value = result.expression;
    if (is_sorted && value.kind == Kind::from_json && name_of(result) != "key") draft_.call("keep_json", value);
    // SQLite names a result after its text.
    if (!core.is_values && !result.alias && value.form != Expression::Form::star && draft_.is_changed(value))
      draft_.wrap(value, "", " AS " + identifier(name_of(result)));
  }

  // Returns the columns of `core` alone.
  std::vector<Column> add_columns(SelectTree& tree, const SelectCore& core) const {
    std::vector<Column> columns;
    for (const ResultItem& result : core.results) {
      if (result.expression.form == Expression::Form::star) {
        for (const auto& [item, column] : columns_of_star(core, result.expression)) {
          columns.push_back(*column);
          if (column->extraction != nullptr) draft_.other_uses.try_emplace(column->extraction);
        }
        continue;
      }
      const Column* const source = plain(result.expression).column;
      Column& column = columns.emplace_back(source == nullptr ? Column{"", result.expression.kind} : *source);
      column.name = core.is_values ? fmt::format("column{}", columns.size()) : name_of(result);
      column.hidden = false;
      column.has_whole_numbers = has_whole_numbers(result.expression);
      column.is_reading = is_reading(result.expression);
      column.unit = time_unit_of(result.expression);
      column.date_form = date_form_of(result.expression);
      column.is_carried = is_carried(result.expression);
      column.fields = origins_of(result.expression);
      if (result.alias && tree.cores.size() == 1 && calls(result.expression, {"json_extract"}) && column.name != "key")
        column.extraction = &result.expression;
    }
    if (&core == tree.cores.data()) tree.columns = columns;
    for (std::size_t i = 0; i < std::min(columns.size(), tree.columns.size()); ++i) {
      // Readers of the column know only the first SELECT's.
      if (&core != tree.cores.data() && columns[i].extraction != nullptr) ++draft_.other_uses[columns[i].extraction];
      if (columns[i].kind != Kind::null && &core != tree.cores.data())
        tree.columns[i].date_form = common_form(tree.columns[i].date_form, columns[i].date_form);
      tree.columns[i].is_carried |= columns[i].is_carried;
      tree.columns[i].fields = common_origins(tree.columns[i], columns[i]);
      tree.columns[i].kind = common_kind(tree.columns[i].kind, columns[i].kind);
      tree.columns[i].is_reading |= columns[i].is_reading;
      if (tree.columns[i].unit != columns[i].unit) tree.columns[i].unit = TimeUnit::none;
      const bool mixes_window = tree.columns[i].stored_name == "window_start_ms" && &core != tree.cores.data();
      if (tree.columns[i].origin != columns[i].origin || mixes_window)
        tree.columns[i].origin = Column::Origin::computed;
    }
    return columns;
  }

  Draft& draft_;
  sqlite::Database& database_;
};

}  // namespace

const Column* find_column(const FromItem& item, std::string_view name) {
  const std::string wanted = text::lower_case(name);
  const auto found =
      std::ranges::find(item.columns, wanted, [](const Column& each) { return text::lower_case(each.name); });
  return found == item.columns.end() ? nullptr : &*found;
}

std::vector<std::pair<const FromItem*, const Column*>> columns_of_star(const SelectCore& core, const Expression& star) {
  std::vector<std::pair<const FromItem*, const Column*>> all;
  for (const FromItem& item : core.from) {
    if (!star.table.empty() && star.table != item.alias) continue;
    for (const Column& column : item.columns) {
      const bool joined =
          item.natural ? std::any_of(core.from.data(), &item,
                                     [&](const FromItem& left) { return find_column(left, column.name) != nullptr; })
                       : std::ranges::count(item.joined_on, text::lower_case(column.name)) > 0;
      if (!column.hidden && !(joined && star.table.empty())) all.emplace_back(&item, &column);
    }
  }
  return all;
}

Status rewrite(sqlite::Database& database, Draft& draft) {
  if (!draft.tree)
    return draft.query.sql_error(
        Code::invalid, "the SELECT has a syntax that cannot be checked for wrong values; write it in a plainer form");
  draft.reads_instants = draft.query.strict;
  for (const Source& source : draft.query.sources)
    for (const Column& column : stored_columns(database, draft.query, text::lower_case(source.name)))
      draft.reads_instants |= column.kind == Kind::instant;
  TRY(Resolver(draft, database).visit(*draft.tree, nullptr));
  for (const auto& [extraction, uses] : draft.other_uses)
    if (uses == 0) draft.call("keep_json", *extraction);
  return Ok{};
}

}  // namespace edgelog::streams
