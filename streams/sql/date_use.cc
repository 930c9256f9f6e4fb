#include "streams/sql/date_use.h"

#include <algorithm>
#include <array>

#include "common/text/strings.h"
#include "streams/sql/tokens.h"

namespace edgelog::streams {

DateUse use_of_dates(std::string_view sql, std::string_view column) {
  const std::vector<Token> tokens = tokens_of(sql);
  const auto has = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(tokens, [&](const Token& token) { return token.is_any(words); });
  };
  const bool formats_dates =
      std::ranges::any_of(std::array{"%d.%m", "%d/%m", "%d-%m", "%m/%d", "%m-%d-"},
                          [&](const char* format) { return sql.find(format) != std::string_view::npos; });
  const bool has_dates = has({"date", "datetime", "local_time", "strftime"});
  const std::string name = text::lower_case(column);
  DateUse use = DateUse::none;
  for (std::size_t i = 2; i + 1 < tokens.size(); ++i) {
    if (!tokens[i].is_name || tokens[i].text != name || tokens[i + 1].is("(")) continue;
    const std::size_t first = tokens[i - 1].is(".") && i > 3 ? i - 2 : i;
    const Token &before = tokens[first - 1], &after = tokens[i + 1];
    const auto inside = [&](std::initializer_list<std::string_view> functions) {
      return before.is("(") && tokens[first - 2].is_any(functions);
    };
    const bool equated = before.is("=") || after.is("=");
    if (inside({"substr", "substring", "split_part", "replace", "instr"}) || after.is_any({"like", "glob"}) ||
        (equated && formats_dates))
      return DateUse::as_text;
    const std::initializer_list<std::string_view> orders{"<", "<=", ">", ">=", "between"};
    if (before.is_any(orders) || after.is_any(orders) || (before.is("and") && has({"between"})) ||
        (equated && has_dates) || inside({"date", "datetime", "time", "julianday", "unixepoch", "min", "max"}))
      use = DateUse::as_date;
  }
  return use;
}

}  // namespace edgelog::streams
