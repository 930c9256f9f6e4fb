#include "streams/sql/locality.h"

#include <algorithm>
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

// A value "names the site" if it is a record's key or site, begins with one and a slash, or equals such a value. The
// proof follows such values from the topics to the results, and fails wherever rows meet without being joined, grouped
// or partitioned by one.
class LocalityProof {
 public:
  explicit LocalityProof(const Draft& draft) : draft_(draft) {}

  bool holds() {
    const Shape shape = visit(*draft_.tree, false);
    const std::vector<Column>& columns = draft_.tree->columns;
    const auto key = std::ranges::find(columns, "key", [](const Column& each) { return text::lower_case(each.name); });
    return !failed_ && shape.naming.contains(static_cast<std::size_t>(key - columns.begin()));
  }

 private:
  struct Shape {
    bool reads_topic = false;
    std::set<std::size_t> naming = {};  // the columns that name the site
  };
  using Named = std::set<const Column*>;

  // `is_value`: it is a subquery in an expression, and has to keep to the site of the row around it.
  Shape visit(const SelectTree& tree, bool is_value) {
    for (const SelectTree::With& with : tree.with) {
      Shape shape = visit(*with.select, false);
      failed_ |= !defined_.emplace(with.name, std::move(shape)).second;
    }
    Shape all = visit(tree, tree.cores.front(), is_value);
    for (std::size_t i = 1; i < tree.cores.size(); ++i) {
      const Shape part = visit(tree, tree.cores[i], is_value);
      all.reads_topic |= part.reads_topic;
      std::erase_if(all.naming, [&](std::size_t column) { return !part.naming.contains(column); });
    }
    failed_ |= all.reads_topic && (tree.is_recursive || (tree.has_limit && !is_value));
    return all;
  }

  Shape visit(const SelectTree& tree, const SelectCore& core, bool is_value) {
    const Named outer = named_;
    const std::size_t reads_before = reads_;
    for (const FromItem& item : core.from) join(core, item, !is_value && reads_ == reads_before);
    const bool has_own = reads_ > reads_before;
    bool aggregates = !core.group.empty(), mixes = false;
    const auto check = [&](const Expression& expression) { visit(expression, aggregates, mixes); };
    for (const ResultItem& result : core.results) check(result.expression);
    for (const auto* clause : {&core.conditions, &core.group, &core.having, &core.windows, &tree.order})
      std::ranges::for_each(*clause, check);
    for (const FromItem& item : core.from) std::ranges::for_each(item.arguments, check);
    Shape shape{reads_ > reads_before, naming_results(core)};
    const auto separates = [&](const Expression& term) {
      return term.form == Expression::Form::number ? shape.naming.contains(text::number_in<std::size_t>(term.name) - 1)
                                                   : names_site(term, named_);
    };
    failed_ |= has_own && !is_value && (mixes || (aggregates && std::ranges::none_of(core.group, separates)));
    named_ = outer;
    return shape;
  }

  void visit(const Expression& expression, bool& aggregates, bool& mixes) {
    aggregates |= is_aggregate(expression);
    const bool defines_window =
        expression.is(Expression::Form::call, "") || (expression.over && draft_.tokens[expression.last].is(")"));
    mixes |= defines_window &&
             std::ranges::none_of(expression.partition, [&](auto& each) { return names_site(each, named_); });
    // x IN topic reads a table without a SELECT.
    failed_ |= is_operation(expression, {"in"}) && expression.operands.back().form == Expression::Form::column;
    for (const auto* list : {&expression.operands, &expression.filter, &expression.partition, &expression.order})
      for (const Expression& each : *list) visit(each, aggregates, mixes);
    if (expression.select) visit(*expression.select, true);
  }

  Shape shape_of(const FromItem& item) {
    if (item.select) return visit(*item.select, false);
    if (!item.is_topic) {
      const auto found = defined_.find(item.name);
      failed_ |= item.is_subquery && found == defined_.end();
      return found == defined_.end() ? Shape{} : found->second;
    }
    Shape shape{true};
    for (std::size_t i = 0; i < item.columns.size(); ++i)
      if (item.columns[i].name == "key" || (item.columns[i].name == "site" && item.columns[i].hidden))
        shape.naming.insert(i);
    return shape;
  }

  // The first item with records sets the site. Each further one needs a condition that ties it to that site.
  void join(const SelectCore& core, const FromItem& item, bool is_first) {
    const Shape shape = shape_of(item);
    if (!shape.reads_topic) return;
    ++reads_;
    if (is_first) named_.clear();
    Named own;
    for (const std::size_t column : shape.naming)
      if (column < item.columns.size()) own.insert(&item.columns[column]);
    bool is_tied = is_first;
    for (const std::string& name : item.joined_on) {
      const auto left = std::ranges::find_if(core.from, [&](auto& each) { return find_column(each, name) != nullptr; });
      is_tied |= own.contains(find_column(item, name)) && named_.contains(find_column(*left, name));
    }
    for (const Expression& condition : core.conditions)
      if (condition.first == item.last + 2 || draft_.tokens[condition.first - 1].is("where"))
        is_tied |= ties(condition, own, is_first);
    failed_ |= !is_tied || own.empty();
    named_.merge(own);
  }

  // With `adopts`, a table's text that the condition equates with the site names it too.
  bool ties(const Expression& written, const Named& own, bool adopts) {
    const Expression& condition = plain(written);
    if (is_operation(condition, {"and"}))
      return ties(condition.operands[0], own, adopts) || ties(condition.operands[1], own, adopts);
    if (!is_operation(condition, {"="}) || condition.negated) return false;
    for (const std::size_t side : {0U, 1U}) {
      if (!names_site(condition.operands[side], own)) continue;
      const Expression& other = plain(condition.operands[1 - side]);
      if (adopts && other.column != nullptr && other.column->origin == Column::Origin::table &&
          other.kind == Kind::name && !other.item->is_subquery)
        named_.insert(other.column);
      if (names_site(other, named_)) return true;
    }
    return false;
  }

  // Whatever follows site || '/' stays below that site.
  static bool ends_site(const Expression& written, const Named& columns) {
    return is_operation(plain(written), {"||"}) && names_site(written, columns);
  }

  static bool names_site(const Expression& written, const Named& columns) {
    const Expression& value = plain(written);
    if (is_operation(value, {"||"}))
      return ends_site(value.operands[0], columns) ||
             (names_site(value.operands[0], columns) && literal_text(plain(value.operands[1])).starts_with('/'));
    if (!calls(value, {"split_part"})) return columns.contains(value.column);
    return literal_text(value.operands[1]) == "/" && value.operands[2].is(Expression::Form::number, "1") &&
           names_site(value.operands[0], columns);
  }

  std::set<std::size_t> naming_results(const SelectCore& core) const {
    std::set<std::size_t> naming;
    std::size_t place = 0;
    const auto add = [&](bool names) {
      if (names) naming.insert(place);
      ++place;
    };
    for (const ResultItem& result : core.results) {
      if (result.expression.form != Expression::Form::star)
        add(names_site(result.expression, named_));
      else
        for (const auto& [item, column] : columns_of_star(core, result.expression)) add(named_.contains(column));
    }
    return naming;
  }

  const Draft& draft_;
  std::map<std::string, Shape> defined_;  // by WITH
  Named named_;                           // the columns in sight that name the site of the current row
  std::size_t reads_ = 0;                 // of topics, so far
  bool failed_ = false;
};

}  // namespace

Locality locality_of(const Draft& draft) {
  const Query& query = draft.query;
  const auto count = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::count_if(draft.tokens, [&](const Token& token) { return token.is_any(words); });
  };
  const bool gathers_by_field =
      std::ranges::any_of(query.sources, [](const Source& each) { return each.by.has_value(); });
  if (gathers_by_field || count({"right", "full"}) > 0 || !LocalityProof(draft).holds()) return Locality::fleet;
  const bool is_plain = count({"select", "having", "left"}) == 1 && !query.session && query.sources.size() == 1 &&
                        !query.sources[0].around &&
                        std::ranges::count_if(draft.tree->cores[0].from, &FromItem::is_topic) == 1;
  return is_plain ? Locality::site_plainly : Locality::site;
}

}  // namespace edgelog::streams
