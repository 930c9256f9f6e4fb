#include "streams/sql/field_origins.h"

#include "common/text/strings.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {
namespace {

// Two topics that have a field of one name are taken to mean the same by it.
FieldOrigins origins_of_either(const FieldOrigins& one, const FieldOrigins& other) {
  FieldOrigins common;
  for (const auto& first : one)
    for (const auto& second : other)
      if (first.second == second.second) common.insert({first, second});
  return common;
}

// A constant is nobody's value.
// NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth.
FieldOrigins origins_of_choice(const std::vector<const Expression*>& choices) {
  using Form = Expression::Form;
  std::optional<FieldOrigins> common;
  for (const Expression* choice : choices) {
    const Form form = plain(*choice).form;
    if (form == Form::null || form == Form::number || form == Form::text) continue;
    const FieldOrigins own = origins_of(*choice);
    common = common ? origins_of_either(*common, own) : own;
  }
  return common.value_or(FieldOrigins());
}

FieldOrigins origins_in_json(const FieldOrigins& objects, std::string_view path) {
  if (path.starts_with("$.")) path.remove_prefix(2);
  FieldOrigins members;
  for (const auto& [topic, field] : objects)
    if (is_name(path, "_-.")) members.emplace(topic, field + '.' + text::lower_case(path));
  return members;
}

FieldOrigins origins_in_key(const FieldOrigins& keys, const std::string& part) {
  FieldOrigins parts;
  for (const auto& [topic, field] : keys)
    if (field == "key" && (part == "1" || part == "2")) parts.emplace(topic, part == "1" ? "site" : "device");
  return parts;
}

bool keeps_first_operand(const Expression& expression) {
  return expression.form == Expression::Form::cast || is_operation(expression, {"collate"}) ||
         calls(expression, {"lower", "upper", "trim", "json", "group_concat", "string_agg", "json_group_array", "lag",
                            "lead", "first_value", "last_value", "nth_value"});
}

using ColumnPairs = std::vector<std::pair<const Column*, const Column*>>;

// NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth.
void add_equated_columns(const Expression& condition, ColumnPairs& pairs) {
  const Expression& inner = plain(condition);
  if (is_operation(inner, {"and"}))
    for (const Expression& operand : inner.operands) add_equated_columns(operand, pairs);
  if (!is_operation(inner, {"=", "is"}) || inner.negated || inner.operands.size() != 2) return;
  const Expression &left = plain(inner.operands[0]), &right = plain(inner.operands[1]);
  if (left.column != nullptr && right.column != nullptr && left.item != right.item)
    pairs.emplace_back(left.column, right.column);
}

// Those of USING and NATURAL.
void add_namesake_columns(const FromItem& left, const FromItem& right, ColumnPairs& pairs) {
  for (const Column& column : right.columns) {
    const bool is_joined =
        right.natural ? !column.hidden : std::ranges::count(right.joined_on, text::lower_case(column.name)) > 0;
    if (const Column* const other = is_joined ? find_column(left, column.name) : nullptr)
      pairs.emplace_back(other, &column);
  }
}

void share_origins(const ColumnPairs& pairs, FromItem& item) {
  for (Column& column : item.columns)
    for (const auto& [one, other] : pairs)
      if (one == &column || other == &column) column.fields.merge(FieldOrigins((one == &column ? other : one)->fields));
}

}  // namespace

void set_stored_origins(const Query& query, FromItem& item) {
  const auto source =
      std::ranges::find(query.sources, item.name, [](const Source& each) { return text::lower_case(each.name); });
  for (Column& column : item.columns) {
    if (source != query.sources.end()) column.fields = {{source->topic, text::lower_case(column.name)}};
    if (item.name == "json_each" && item.arguments.size() == 1 && column.name == "value")
      column.fields = origins_of(item.arguments[0]);
  }
}

void share_joined_origins(SelectCore& core) {
  ColumnPairs pairs;
  for (const Expression& condition : core.conditions) add_equated_columns(condition, pairs);
  for (std::size_t right = 1; right < core.from.size(); ++right)
    for (std::size_t left = 0; left < right; ++left) add_namesake_columns(core.from[left], core.from[right], pairs);
  for (std::size_t round = 0; round < core.from.size(); ++round)  // Each passes them on by at least one join.
    for (FromItem& item : core.from) share_origins(pairs, item);
}

// previous() gives an earlier result's column, which belongs to no topic.
// NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth.
FieldOrigins origins_of(const Expression& expression) {
  const Expression& inner = plain(expression);
  const std::vector<Expression>& operands = inner.operands;
  if (inner.column != nullptr) return inner.column->fields;
  if (inner.select && !inner.select->columns.empty() && !is_truth_value(inner)) return inner.select->columns[0].fields;
  if (!operands.empty() && keeps_first_operand(inner)) return origins_of(operands[0]);
  if (operands.size() == 2 && calls(inner, {"previous"})) return {{"", text::lower_case(literal_text(operands[1]))}};
  if (operands.size() == 2 && (is_operation(inner, {"->", "->>"}) || calls(inner, {"json_extract"})))
    return origins_in_json(origins_of(operands[0]), literal_text(operands[1]));
  if (operands.size() == 3 && calls(inner, {"split_part"}) && literal_text(operands[1]) == "/")
    return origins_in_key(origins_of(operands[0]), operands[2].name);
  return origins_of_choice(alternatives(inner));
}

FieldOrigins common_origins(const Column& one, const Column& other) {
  if (one.kind == Kind::null) return other.fields;
  return other.kind == Kind::null ? one.fields : origins_of_either(one.fields, other.fields);
}

}  // namespace edgelog::streams
