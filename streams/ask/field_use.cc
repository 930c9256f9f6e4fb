#include "streams/ask/field_use.h"

#include <algorithm>

#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {

std::optional<std::uint64_t> plain_limit_of(std::string_view sql, std::string_view topic) {
  std::vector<Token> tokens = tokens_of(sql);
  const auto tree = parse_select(sql, tokens);
  if (!tree || !tree->has_limit) return std::nullopt;
  const auto count = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::count_if(tokens, [&](const Token& token) { return token.is_any(words); });
  };
  if (count({"select", "values"}) != 1 || count({"group", "order", "over", "right", "full"}) > 0) return std::nullopt;
  const std::vector<FromItem>& from = tree->cores.front().from;
  const std::string name = text::lower_case(topic);
  if (from.empty() || from.front().name != name || std::ranges::count(from, name, &FromItem::name) > 1)
    return std::nullopt;
  const auto number = std::ranges::find_if(tokens, [](const Token& token) { return token.is("limit"); }) + 1;
  if (has_aggregate(sql) || !number->is("0") || !number[1].is_any({";", "offset"})) return std::nullopt;
  return text::to_number<std::uint64_t>(sql.substr(number->at, number->end - number->at));
}

bool has_aggregate(std::string_view sql) {
  std::vector<Token> tokens = tokens_of(sql);
  bool aggregates = false;
  if (const auto tree = parse_select(sql, tokens))
    for_each_expression(*tree, [&](const Expression& each) { aggregates |= is_aggregate(each); });
  return aggregates;
}

}  // namespace edgelog::streams
