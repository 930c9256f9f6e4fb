#include "streams/sql/draft.h"

#include <fmt/format.h>

namespace edgelog::streams {

// The spaces keep new words apart from their neighbours, as in WHERE(x).
void Draft::wrap(TokenRange range, std::string_view before, std::string_view after) {
  changes_[range.first].before.insert(0, fmt::format(" {}", before));
  changes_[range.last].after += fmt::format("{} ", after);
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

void Draft::replace(TokenRange range, std::string text) {
  for (std::size_t token = range.first; token < range.last; ++token) replace(token, " ");
  replace(range.last, std::move(text));
}

std::string_view Draft::written(TokenRange range) const {
  return std::string_view(query.sql).substr(tokens[range.first].at, tokens[range.last].end - tokens[range.first].at);
}

std::string Draft::text(TokenRange range) const {
  std::string text;
  for (std::size_t i = range.first; i <= range.last && text.size() <= sql_bytes_max; ++i) {
    if (i > range.first) text.append(query.sql, tokens[i - 1].end, tokens[i].at - tokens[i - 1].end);
    const Change& change = changes_[i];
    text.append(change.before).append(change.instead.empty() ? written({i, i}) : change.instead).append(change.after);
    if (change.repeated != nullptr)
      text.insert(text.size() - change.after.size() + change.repeated_at, this->text(*change.repeated));
  }
  return text;
}

}  // namespace edgelog::streams
