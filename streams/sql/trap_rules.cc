// Words of other dialects that SQLite would take for something else.
#include "common/text/strings.h"
#include "streams/sql/other_dialects.h"
#include "streams/sql/rules.h"

namespace edgelog::streams {

Status check_join_words(Draft& draft, const FromItem& item) {
  const Token& word = draft.tokens[item.last];
  if (item.first == item.last || !word.is_any({"anti", "semi", "asof", "positional"}) ||
      draft.tokens[item.last - 1].is("as") ||
      !draft.tokens[item.last + 1].is_any({"join", "left", "inner", "right", "full"}))
    return Ok{};
  bool is_used = false;
  for_each_expression(*draft.tree, [&](const Expression& each) { is_used |= each.table == word.text; });
  if (is_used) return Ok{};
  return draft.refuse_if_strict({item.last, item.last},
                                "SQLite takes {} for the name of a table, and makes an ordinary join; {}",
                                text::upper_case(word.text), advice_on_other_dialects(word.text + " join"));
}

}  // namespace edgelog::streams
