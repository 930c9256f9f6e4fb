#include "streams/sql/syntax.h"

#include <algorithm>
#include <utility>

namespace edgelog::streams {
namespace {

using Form = Expression::Form;

// https://sqlite.org/lang_expr.html#operators_and_parse_affecting_attributes
enum Binding {
  no_operator,
  of_or,
  of_and,
  of_not,
  of_equal,
  of_less,
  of_bits,
  of_sum,
  of_product,
  of_join,
  of_collate,
  of_sign
};

Binding binding_of(const Token& token) {
  if (token.is("or")) return of_or;
  if (token.is("and")) return of_and;
  if (token.is_any({"=", "==", "!=", "<>", "is", "not", "in", "between", "like", "glob", "regexp", "match", "isnull",
                    "notnull"}))
    return of_equal;
  if (token.is_any({"<", "<=", ">", ">="})) return of_less;
  if (token.is_any({"&", "|", "<<", ">>"})) return of_bits;
  if (token.is_any({"+", "-"})) return of_sum;
  if (token.is_any({"*", "/", "%"})) return of_product;
  if (token.is_any({"||", "->", "->>"})) return of_join;
  return token.is("collate") ? of_collate : no_operator;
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

  void expect(std::string_view word) {
    if (skip(word)) return;
    failed_ = true;
    at_ = tokens_.size() - 1;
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
    for (bool more = skip("with"); more; more = skip(",")) tree.with.push_back(with());
    for (bool more = true; more; more = skip("union") || skip("except") || skip("intersect")) {
      skip("all");
      if (skip("values"))
        values(tree);
      else
        tree.cores.push_back(core());
    }
    tree.order = terms_by("order");
    tree.has_limit = peek().is("limit");
    for (bool more = skip("limit"); more; more = skip("offset") || skip(",")) expression();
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

  void values(SelectTree& tree) {
    for (bool more = true; more; more = skip(",")) {
      SelectCore& row = tree.cores.emplace_back();
      row.is_values = true;
      expect("(");
      for (Expression& value : expressions()) row.results.push_back({std::move(value), std::nullopt});
      expect(")");
    }
  }

  SelectCore core() {
    SelectCore core;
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
    return core;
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
    const std::size_t opening = at_ - 1, before = core.from.size();
    from(core);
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
      if (skip("(")) {
        item.arguments = expressions();
        expect(")");
      } else {
        tables_.push_back(&tokens_[item.first]);
      }
    }
    const auto token = alias();
    item.alias = token ? tokens_[*token].text : item.name;
    if (skip("not")) expect("indexed");
    item.last = at_ - 1;
    core.from.push_back(std::move(item));
  }

  Expression begin(Form form, std::string name) const {
    Expression made;
    made.form = form;
    made.name = std::move(name);
    made.first = at_;
    return made;
  }

  Expression finish(Expression made) const {
    made.last = at_ - 1;
    return made;
  }

  // Takes the operators that bind more tightly than `above`.
  Expression expression(Binding above = no_operator) {
    Expression left = operand();
    while (binding_of(peek()) > above) left = operation(std::move(left));
    return left;
  }

  Expression operation(Expression left) {
    const Binding binding = binding_of(peek());
    Expression made = begin(Form::operation, "");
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
    return finish(std::move(made));
  }

  Expression operand() {
    const Token& token = peek();
    if (token.is_any({"not", "exists", "-", "+", "~"})) {
      Expression made = begin(Form::operation, token.text);
      made.operands.push_back(expression(take().is("not") ? of_not : of_sign));
      return finish(std::move(made));
    }
    if (token.is("(")) return parenthesised();
    if (token.is("case")) return choice();
    if (token.is("cast") && peek(1).is("(")) return cast();
    if (token.is_name && peek(1).is("(")) return call();
    if ((token.is_name && !token.is("null")) || token.is("*") || peek(1).is(".")) return column();
    Expression made = begin(Form::null, std::string(sql_.substr(token.at, token.end - token.at)));
    if (token.is("'")) made.form = Form::text;
    if (token.is("0")) made.form = Form::number;
    if (made.form == Form::null && !token.is_any({"null", "x'"})) failed_ = true;
    take();
    return finish(std::move(made));
  }

  Expression column() {
    Expression made = begin(Form::column, "");
    while (peek(1).is(".")) {
      made.table = take_name();
      take();
    }
    if (peek().is("*")) made.form = Form::star;
    made.name = take_name();
    return finish(std::move(made));
  }

  Expression parenthesised() {
    Expression made = begin(Form::list, "");
    take();
    if (at_select()) {
      made.form = Form::subquery;
      made.select = enclosed_select();
    } else {
      made.operands = expressions();
      expect(")");
    }
    return finish(std::move(made));
  }

  Expression choice() {
    Expression made = begin(Form::choice, peek(1).is("when") ? "case" : "case of");
    take();
    skip("when");
    made.operands.push_back(expression());
    while (skip("when") || skip("then") || skip("else")) made.operands.push_back(expression());
    expect("end");
    return finish(std::move(made));
  }

  Expression cast() {
    Expression made = begin(Form::cast, "");
    take();
    take();
    made.operands.push_back(expression());
    expect("as");
    made.name = peek().text;
    skip_to_closing();
    return finish(std::move(made));
  }

  Expression call() {
    Expression made = begin(Form::call, peek().text);
    take();
    take();
    if (!skip("distinct")) skip("all");
    if (!skip("*")) made.operands = expressions();
    made.order = terms_by("order");
    expect(")");
    if (peek(1).is("(") && skip("filter") && skip("(") && skip("where")) {
      made.filter.push_back(expression());
      expect(")");
    }
    made.over = (peek(1).is_any({"(", "'"}) || (peek(1).is_name && !peek(1).is("from"))) && skip("over");
    if (made.over && take().is("(")) window(made);
    return finish(std::move(made));
  }

  void window(Expression& call) {
    if (peek(1).is("order")) take();  // the name of the window that this one extends
    call.partition = terms_by("partition");
    call.order = terms_by("order");
    skip_to_closing();
  }

  std::string_view sql_;
  std::vector<Token>& tokens_;
  std::size_t at_ = 0;
  bool failed_ = false;
  std::vector<const Token*> tables_;  // the names in FROM
  std::vector<std::string> defined_;  // the names in WITH
};

}  // namespace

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
