// Recognises the forms of value_template.h.
#include <algorithm>
#include <cctype>
#include <initializer_list>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "edge-agent/mapping/hubs/value_template.h"
#include "edge-agent/mapping/json_text.h"

namespace edgelog::agent {
namespace {

bool is_jinja_letter(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

// Each form returns whether the whole text has it.
class TemplateForms {
 public:
  explicit TemplateForms(std::string_view text) : rest_(text) {}

  // {{ value_json.a | float / 10 }}, {{ value_json.a > 0 }}, {{ value_json.a if value_json.a is defined else None }}
  bool plain() { return take("{{") && comparison() && (!take("if") || guard()) && take("}}") && ended(); }

  // {{ 'ON' if value_json.a else 'OFF' }}
  bool choice() {
    return take("{{") && literal(made.words["true"]) && take("if") && condition() && take("else") &&
           literal(made.words["false"]) && take("}}") && ended();
  }

  // {% if value_json.a %} ON {% else %} OFF {% endif %}
  bool block() {
    return tag("if") && condition() && end_tag() && text_before_tag(made.words["true"]) && tag("else") && end_tag() &&
           text_before_tag(made.words["false"]) && tag("endif") && end_tag() && ended();
  }

  // {{ {0: "idle", 2: "smoke"}[value_json.a] | default("?") }}
  // {% set words = {0: "idle"} %}{{ words[value_json.a] }}
  bool table() {
    const std::string_view name = tag("set") ? trim_payload(cut(rest_.find('='))) : "";
    if (!take(name.empty() ? "{{" : "=") || !take("{")) return false;
    do {
      std::string key;
      if (!take("None:None") && (!literal(key) || !take(":") || !literal(made.words[key]))) return false;
    } while (take(","));
    if (!take("}") || (!name.empty() && !(end_tag() && take("{{") && take(name)))) return false;
    if (!take("[") || !expression() || !take("]")) return false;
    std::string fallback;
    if (take("|") && !(take("default") && arguments(fallback))) return false;
    if (std::string word; TemplateForms(fallback).literal(word)) made.other_word = std::move(word);
    return take("}}") && ended();
  }

  ValueTemplate made;

 private:
  bool ended() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(json_space), rest_.size()));
    return rest_.empty();
  }

  bool take(std::string_view token) {
    if (ended() || !rest_.starts_with(token)) return false;
    if (rest_.size() > token.size() && is_jinja_letter(token.back()) && is_jinja_letter(rest_[token.size()]))
      return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  std::string take_one(std::initializer_list<std::string_view> tokens) {
    for (const std::string_view token : tokens)
      if (take(token)) return std::string(token);
    return {};
  }

  std::string_view cut(std::size_t length) {
    const std::string_view taken = rest_.substr(0, length);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  bool tag(std::string_view name) { return (take("{%-") || take("{%")) && take(name); }
  bool end_tag() { return take("-%}") || take("%}"); }
  bool text_before_tag(std::string& out) { return !(out = trim_payload(cut(rest_.find('{')))).empty(); }
  bool number(std::string& out) {
    return !ended() && text::is_json_number(out = cut(rest_.find_first_not_of("0123456789.", 1)));
  }

  bool literal(std::string& out) {
    if (const std::string quote = take_one({"'", "\""}); !quote.empty()) {
      out = cut(rest_.find(quote));
      return out.find('\\') == std::string::npos && take(quote);
    }
    out = text::lower_case(take_one({"true", "True", "false", "False"}));
    return !out.empty() || number(out);
  }

  bool arguments(std::string& out) {
    if (!take("(")) return true;
    out = trim_payload(cut(rest_.find(')')));
    return take(")");
  }

  bool path(std::vector<std::string>& names) {
    for (std::string name;; names.push_back(name)) {
      if (take(".get(")) {
        if (!literal(name)) return false;
        if (take(",")) cut(rest_.find(')'));
        if (!take(")")) return false;
      } else if (take("[")) {
        if (!literal(name) || !take("]")) return false;
      } else if (take(".")) {
        name = cut(static_cast<std::size_t>(std::ranges::find_if_not(rest_, is_jinja_letter) - rest_.begin()));
      } else {
        return true;
      }
    }
  }

  // Each asks whether the value, or an object around it, is there.
  bool guard() {
    while (true) {
      std::vector<std::string> guarded;
      if (!take("value_json") || !path(guarded) || !take("is") || !take("defined")) return false;
      if (std::ranges::mismatch(guarded, made.path).in1 != guarded.end()) return false;
      if (!take("and")) break;
    }
    std::string ignored;
    return !take("else") || take("None") || take("none") || literal(ignored);
  }

  bool filters() {
    while (take("|")) {
      ValueTemplate::Step step{
          take_one({"float", "int", "round", "abs", "lower", "upper", "trim", "string", "default", "is_defined"})};
      if (step.name.empty() || !arguments(step.operand)) return false;
      // Further arguments choose another base, or another way to round.
      if (step.name != "default" && step.operand.find_first_not_of("-0123456789.") != std::string::npos) return false;
      made.steps.push_back(std::move(step));
    }
    return true;
  }

  bool operations(std::initializer_list<std::string_view> signs) {
    while (!ended() && !rest_.starts_with("-%}")) {
      ValueTemplate::Step step{take_one(signs)};
      if (step.name.empty()) break;
      if (!number(step.operand)) return false;
      made.steps.push_back(std::move(step));
    }
    return true;
  }

  // Steps count from left to right, so they must stand in the order of their precedence.
  bool steps() { return filters() && operations({"*", "/"}) && operations({"+", "-"}); }

  bool expression() {
    std::vector<std::string> open;
    for (std::string one; !(one = take_one({"(", "float(", "int("})).empty();) open.push_back(one);
    made.is_json = take("value_json");
    if (!(made.is_json ? path(made.path) : take("value"))) return false;
    for (; !open.empty(); open.pop_back()) {
      if (!steps() || !take(")")) return false;
      if (open.back() != "(") made.steps.push_back({open.back().substr(0, open.back().size() - 1)});
    }
    return steps();
  }

  bool comparison() {
    const bool negated = take("not");
    if (!expression()) return false;
    if (ValueTemplate::Step step{take_one({"==", "!=", ">=", "<=", ">", "<"})}; !step.name.empty()) {
      if (!literal(step.operand)) return false;
      made.steps.push_back(std::move(step));
    }
    if (negated) made.steps.push_back({"not"});
    return true;
  }

  bool condition() {
    if (!comparison()) return false;
    made.steps.push_back({"if"});
    return true;
  }

  std::string_view rest_;
};

}  // namespace

std::optional<ValueTemplate> ValueTemplate::parse(std::string_view text) {
  if (text.empty()) return ValueTemplate{};
  for (const auto form : {&TemplateForms::plain, &TemplateForms::choice, &TemplateForms::block, &TemplateForms::table})
    if (TemplateForms forms(text); (forms.*form)()) return std::move(forms.made);
  return std::nullopt;
}

}  // namespace edgelog::agent
