#include "streams/sql/syntax.h"

#include <algorithm>
#include <utility>

namespace edgelog::streams {
namespace {

using Form = Expression::Form;

constexpr int of_not = 3, of_sign = 11;     // how tightly these prefixes bind
constexpr std::size_t nesting_max = 1'200;  // protects the stack; SQLite itself refuses more than 1,000

// How tightly it binds (https://sqlite.org/lang_expr.html#operators_and_parse_affecting_attributes); 0: no operator.
int binding_of(const Token& token) {
  if (token.is("or")) return 1;
  if (token.is("and")) return 2;
  if (token.is_any({"=", "==", "!=", "<>", "is", "not", "in", "between", "like", "glob", "regexp", "match", "isnull",
                    "notnull"}))
    return 4;
  if (token.is_any({"<", "<=", ">", ">="})) return 5;
  if (token.is_any({"&", "|", "<<", ">>"})) return 6;
  if (token.is_any({"+", "-"})) return 7;
  if (token.is_any({"*", "/", "%"})) return 8;
  if (token.is_any({"||", "->", "->>"})) return 9;
  return token.is("collate") ? 10 : 0;
}

bool is_join_word(const Token& token) {
  return token.is_any({"join", "natural", "left", "right", "full", "inner", "cross", "outer"});
}

// After a failure it stays on the last token, so that every loop ends.
class Parser {
 public:
  Parser(std::string_view sql, std::vector<Token>& tokens) : sql_(sql), tokens_(tokens) {}

  std::optional<SelectTree> statement() {
    while (peek().is(";") && !failed_) take();
    SelectTree tree = select();
    if (failed_ || !peek().is(";")) return std::nullopt;
    return tree;
  }

  std::vector<std::string> tables() const {
    std::vector<std::string> all;
    for (const Token* name : tables_) {
      const std::size_t quote = name->is_quoted ? 1 : 0;
      if (name->is_name && name->end - name->at > 2 * quote && std::ranges::count(defined_, name->text) == 0)
        all.emplace_back(sql_.substr(name->at + quote, name->end - name->at - 2 * quote));
    }
    return all;
  }

 private:
  const Token& peek(std::size_t ahead = 0) const { return tokens_[std::min(at_ + ahead, tokens_.size() - 1)]; }

  const Token& take() {
    if (at_ + 1 < tokens_.size()) return tokens_[at_++];
    failed_ = true;
    return tokens_.back();
  }

  // Where SQLite expects a name, it also accepts one in single quotes.
  std::string take_name() {
    if (Token& token = tokens_[at_]; token.is("'"))
      token = {quoted_name_in(sql_.substr(token.at, token.end - token.at)), token.at, token.end, true, true};
    return take().text;
  }

  bool skip(std::string_view word) {
    if (!peek().is(word)) return false;
    take();
    return true;
  }

  void require(bool holds) {
    failed_ |= !holds;
    if (!holds) at_ = tokens_.size() - 1;
  }

  void expect(std::string_view word) { require(skip(word)); }

  // Returns the depth to go back to.
  std::size_t descend() {
    require(depth_ < nesting_max);
    return depth_++;
  }

  // Up to and including the ")" that closes what is open.
  void skip_to_closing() {
    for (int depth = 1; depth > 0 && !failed_;) {
      const Token& token = take();
      depth += int{token.is("(")} - int{token.is(")")};
    }
  }

  bool at_select() const { return peek().is_any({"select", "with", "values"}); }

  std::vector<std::string> names() {
    std::vector<std::string> all{take_name()};
    while (skip(",")) all.push_back(take_name());
    expect(")");
    return all;
  }

  // Also the terms of ORDER BY.
  std::vector<Expression> expressions() {
    std::vector<Expression> all;
    for (bool more = !peek().is(")"); more; more = skip(",")) {
      all.push_back(expression());
      if (!skip("asc")) skip("desc");
      if (skip("nulls")) take();
    }
    return all;
  }

  std::vector<Expression> enclosed_expressions() {
    std::vector<Expression> all = expressions();
    expect(")");
    return all;
  }

  std::vector<Expression> terms_by(std::string_view keyword) {
    return skip(keyword) && skip("by") ? expressions() : std::vector<Expression>();
  }

  std::unique_ptr<SelectTree> enclosed_select() {
    auto tree = std::make_unique<SelectTree>(select());
    expect(")");
    return tree;
  }

  SelectTree select() {
    SelectTree tree;
    const std::size_t outer = descend();
    for (bool more = skip("with"); more; more = skip(",")) tree.with.push_back(with());
    for (bool more = true; more; more = skip("union") || skip("except") || skip("intersect")) {
      skip("all");
      tree.cores.push_back(core(peek().is("values")));
      while (tree.cores.back().is_values && peek().is(",")) tree.cores.push_back(core(true));
    }
    tree.order = terms_by("order");
    tree.has_limit = peek().is("limit");
    for (bool more = skip("limit"); more; more = skip("offset") || skip(",")) expression();
    depth_ = outer;
    return tree;
  }

  SelectTree::With with() {
    SelectTree::With named;
    skip("recursive");
    named.name = defined_.emplace_back(take_name());
    if (skip("(")) named.columns = names();
    expect("as");
    skip("not");
    skip("materialized");
    expect("(");
    named.select = enclosed_select();
    return named;
  }

  // A row of VALUES begins with that word, or else with its comma.
  SelectCore core(bool is_values) {
    SelectCore made;
    made.first = at_;
    made.is_values = is_values;
    is_values ? row(made) : clauses(made);
    made.last = at_ - 1;
    return made;
  }

  void row(SelectCore& core) {
    take();
    expect("(");
    for (Expression& value : enclosed_expressions()) core.results.push_back({std::move(value), std::nullopt});
  }

  void clauses(SelectCore& core) {
    expect("select");
    if (!skip("distinct")) skip("all");
    for (bool more = true; more; more = skip(",")) core.results.push_back({expression(), alias()});
    if (skip("from")) from(core);
    if (skip("where")) core.conditions.push_back(expression());
    core.group = terms_by("group");
    if (skip("having")) core.having.push_back(expression());
    for (bool more = skip("window"); more; more = skip(",")) {
      take();
      expect("as");
      expect("(");
      core.windows.emplace_back().form = Form::call;
      window(core.windows.back());
    }
  }

  std::optional<std::size_t> alias() {
    const bool begins_clause = peek().is_any({"from", "where", "group", "having", "order", "limit", "union", "except",
                                              "intersect", "on", "using", "indexed", "not"}) ||
                               is_join_word(peek()) || (peek().is("window") && peek(2).is("as"));
    if (!skip("as") && (begins_clause || !(peek().is_name || peek().is("'")))) return std::nullopt;
    take_name();
    return at_ - 1;
  }

  void from(SelectCore& core) {
    bool natural = false;
    for (bool more = true; more;) {
      from_item(core);
      if (failed_) return;
      core.from.back().natural |= std::exchange(natural, false);
      if (skip("on")) core.conditions.push_back(expression());
      if (skip("using") && skip("(")) core.from.back().joined_on = names();
      for (more = skip(","); !more && is_join_word(peek()); more = take().is("join")) natural |= peek().is("natural");
    }
  }

  void enclosed_join(SelectCore& core) {
    const std::size_t opening = at_ - 1, before = core.from.size(), outer = descend();
    from(core);
    depth_ = outer;
    expect(")");
    const auto token = alias();
    if (!token || failed_) return;
    for (std::size_t i = before; i < core.from.size(); ++i) core.from[i].join_alias = tokens_[*token].text;
    if (core.from.size() > before + 1) return;
    FromItem& only = core.from.back();
    only.alias = only.join_alias;
    only.first = opening;
    only.last = *token;
  }

  void from_item(SelectCore& core) {
    FromItem item;
    item.first = at_;
    if (skip("(")) {
      if (!at_select()) return enclosed_join(core);
      item.select = enclosed_select();
    } else {
      item.name = take_name();
      if (skip(".")) item.name = take_name();
      if (!peek().is("(")) tables_.push_back(&tokens_[item.first]);
      if (skip("(")) item.arguments = enclosed_expressions();
    }
    const auto token = alias();
    item.alias = token ? tokens_[*token].text : item.name;
    if (skip("not")) expect("indexed");
    item.last = at_ - 1;
    core.from.push_back(std::move(item));
  }

  // Takes the operators that bind more tightly than `above`.
  Expression expression(int above = 0) {
    const std::size_t outer = descend();
    Expression left = operand();
    for (; binding_of(peek()) > above; descend()) left = operation(std::move(left));
    depth_ = outer;
    return left;
  }

  Expression operation(Expression left) {
    const int binding = binding_of(peek());
    Expression made;
    made.form = Form::operation;
    made.first = left.first;
    made.operands.push_back(std::move(left));
    made.negated = skip("not");
    made.name = take().text;
    if (made.name == "is") {
      made.negated = skip("not");
      if (skip("distinct") && skip("from")) made.negated = !made.negated;
    }
    made.negated |= made.name == "!=" || made.name == "<>";
    if (made.name == "==" || made.name == "!=" || made.name == "<>") made.name = "=";
    if (made.name == "null" || made.name == "notnull") made.name = "isnull";
    if (made.name == "collate")
      take();
    else if (made.name != "isnull")
      made.operands.push_back(made.name == "in" ? operand() : expression(binding));
    if (skip("escape") || (made.name == "between" && skip("and"))) made.operands.push_back(expression(binding));
    made.last = at_ - 1;
    return made;
  }

  Expression operand() {
    Expression made;
    made.first = at_;
    made.form = rest_of(made);
    made.last = at_ - 1;
    return made;
  }

  // This and the following functions fill in an operand, and return its form.
  Form rest_of(Expression& made) {
    const Token& token = peek();
    if (skip("(")) return parenthesised(made);
    if (skip("case")) return choice(made);
    if (token.is_any({"not", "exists", "-", "+", "~"})) {
      made.name = take().text;
      made.operands.push_back(expression(token.is("not") ? of_not : of_sign));
      return Form::operation;
    }
    if (token.is_name && peek(1).is("(")) return skip("cast") ? cast(made) : call(made);
    if ((token.is_name && !token.is("null")) || token.is("*") || peek(1).is(".")) return column(made);
    made.name = sql_.substr(token.at, token.end - token.at);
    require(take().is_any({"'", "0", "null", "x'"}));
    if (token.is("'")) return Form::text;
    return token.is("0") ? Form::number : Form::null;
  }

  Form column(Expression& made) {
    for (; peek(1).is("."); take()) made.table = take_name();
    const bool is_star = peek().is("*");
    made.name = take_name();
    return is_star ? Form::star : Form::column;
  }

  Form parenthesised(Expression& made) {
    if (at_select()) {
      made.select = enclosed_select();
      return Form::subquery;
    }
    made.operands = enclosed_expressions();
    return Form::list;
  }

  Form choice(Expression& made) {
    made.name = skip("when") ? "case" : "case of";
    made.operands.push_back(expression());
    while (skip("when") || skip("then") || skip("else")) made.operands.push_back(expression());
    expect("end");
    return Form::choice;
  }

  Form cast(Expression& made) {
    expect("(");
    made.operands.push_back(expression());
    expect("as");
    made.name = peek().text;
    skip_to_closing();
    return Form::cast;
  }

  Form call(Expression& made) {
    made.name = take().text;
    expect("(");
    if (!skip("distinct")) skip("all");
    if (!skip("*")) made.operands = expressions();
    made.order = terms_by("order");
    expect(")");
    if (peek(1).is("(") && skip("filter") && skip("(") && skip("where")) made.filter = enclosed_expressions();
    made.over = (peek(1).is_any({"(", "'"}) || (peek(1).is_name && !peek(1).is("from"))) && skip("over");
    if (made.over && take().is("(")) window(made);
    return Form::call;
  }

  void window(Expression& call) {
    if (peek(1).is("order")) take();  // the name of the window that this one extends
    call.partition = terms_by("partition");
    call.order = terms_by("order");
    skip_to_closing();
  }

  std::string_view sql_;
  std::vector<Token>& tokens_;
  std::size_t at_ = 0, depth_ = 0;
  bool failed_ = false;
  std::vector<const Token*> tables_;  // the names in FROM
  std::vector<std::string> defined_;  // the names in WITH
};

void for_each_part(const Expression& expression, const std::function<void(const Expression&)>& visit) {
  visit(expression);
  for (const auto* list : {&expression.operands, &expression.filter, &expression.partition, &expression.order})
    for (const Expression& each : *list) for_each_part(each, visit);
  if (expression.select) for_each_expression(*expression.select, visit);
}

}  // namespace

void for_each_expression(const SelectTree& tree, const std::function<void(const Expression&)>& visit) {
  for (const SelectTree::With& with : tree.with) for_each_expression(*with.select, visit);
  for (const Expression& term : tree.order) for_each_part(term, visit);
  for (const SelectCore& core : tree.cores) {
    for (const ResultItem& result : core.results) for_each_part(result.expression, visit);
    for (const auto* clause : {&core.conditions, &core.group, &core.having, &core.windows})
      for (const Expression& each : *clause) for_each_part(each, visit);
    for (const FromItem& item : core.from) {
      for (const Expression& argument : item.arguments) for_each_part(argument, visit);
      if (item.select) for_each_expression(*item.select, visit);
    }
  }
}

std::optional<SelectTree> parse_select(std::string_view sql, std::vector<Token>& tokens) {
  return Parser(sql, tokens).statement();
}

std::vector<std::string> tables_named(std::string_view sql) {
  std::vector<Token> tokens = tokens_of(sql);
  Parser parser(sql, tokens);
  parser.statement();
  return parser.tables();
}

}  // namespace edgelog::streams
