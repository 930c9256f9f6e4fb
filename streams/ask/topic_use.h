#pragma once
// The places where a SELECT reads a topic, and the WHERE of each. Pure.
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "streams/sql/syntax.h"

namespace edgelog::streams {

// Only conditions that are false for NULL may narrow a read. The kind of a join then does not matter.
struct TopicUse {
  const std::vector<Token>& tokens;
  const SelectCore& core;
  const FromItem& item;

  // Null if there is none.
  const Expression* where() const;
  // Whether the expression is the topic's column of that name, and neither a result nor another table's column.
  bool is_column(const Expression& expression, std::string_view name) const;
};

// Visits none if the SELECT may also read the topic elsewhere, such as in a subquery inside an expression.
void for_each_use(std::string_view sql, std::string_view topic, const std::function<void(const TopicUse&)>& visit);

// Turns each '' in the text of a literal into '.
std::string without_doubled_quotes(std::string_view text);

}  // namespace edgelog::streams
