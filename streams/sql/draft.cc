#include "streams/sql/draft.h"

#include <fmt/format.h>

namespace edgelog::streams {

// The spaces keep new words apart from their neighbours, as in WHERE(x).
void Draft::wrap(const Expression& expression, std::string_view before, std::string_view after) {
  changes_[expression.first].before.insert(0, fmt::format(" {}", before));
  changes_[expression.last].after += fmt::format("{} ", after);
}

void Draft::wrap_column(const Expression& column, std::string_view before, std::string_view after) {
  changes_[column.first].before += fmt::format(" {}", before);
  changes_[column.last].after.insert(0, fmt::format("{} ", after));
}

void Draft::repeat_argument(const Expression& call, const Expression& argument) {
  changes_[call.last].repeated = &argument;
  changes_[call.last].repeated_at = changes_[call.last].after.size();
}

void Draft::call(std::string_view function, const Expression& argument) {
  wrap(argument, fmt::format("{}(", function), ")");
}

std::string_view Draft::written(std::size_t first, std::size_t last) const {
  return std::string_view(query.sql).substr(tokens[first].at, tokens[last].end - tokens[first].at);
}

std::string Draft::text(std::size_t first, std::size_t last) const {
  std::string text;
  for (std::size_t i = first; i <= last; ++i) {
    if (i > first) text.append(query.sql, tokens[i - 1].end, tokens[i].at - tokens[i - 1].end);
    const Change& change = changes_[i];
    text.append(change.before).append(change.instead.empty() ? written(i, i) : change.instead).append(change.after);
    if (change.repeated != nullptr)
      text.insert(text.size() - change.after.size() + change.repeated_at, this->text(*change.repeated));
  }
  return text;
}

Error Draft::refuse(const Expression& expression, std::string_view why) const {
  return query.sql_error(Code::invalid, why, tokens[expression.first].at);
}

}  // namespace edgelog::streams
