#pragma once
// The rules by which a SELECT is made to mean what it says. Each one rewrites the draft or refuses the query with a
// remedy. It is given an expression whose names and kinds are resolved, and whose operands are rewritten already.
#include "common/sqlite/database.h"
#include "streams/sql/draft.h"
#include "streams/sql/kinds.h"

namespace edgelog::streams {

// rewrite.cc. Resolves the draft's tree and applies all rules. `database` has prepared the SELECT without an error.
Status rewrite(sqlite::Database& database, Draft& draft);

// conversion_rules.cc
Status compare_like_with_like(Draft& draft, const Expression& expression);
// The subject comes first. Empty if the expression compares nothing.
std::vector<const Expression*> compared_operands(const Expression& expression);
bool is_cast_to_missing_type(const Expression& expression);  // such as DATE
// `parent` is the expression that has it as an operand, if there is one.
void compute_with_numbers(Draft& draft, const Expression& expression, const Expression* parent);
void test_as_number(Draft& draft, const Expression& condition);
void settle_order(Draft& draft, const Expression& term);  // of ORDER BY
void extract_exactly(Draft& draft, const Expression& expression);
void nest_json(Draft& draft, const Expression& expression);
// Whether `use` is a subquery's json_extract(). If so, it is taken out of Draft::other_uses.
bool passes_extracted_json(Draft& draft, const Expression& use);

// date_rules.cc. `null_expected`: the query tests the result for NULL.
Status check_dates(Draft& draft, sqlite::Database& database, const Expression& expression, bool null_expected);
// Refuses to compare what strftime() gives with a text of another form. `orders`: by < or its like.
Status check_date_literals(const Draft& draft, const std::vector<const Expression*>& operands, bool orders);

// time_rules.cc
TimeUnit time_unit_of(const Expression& expression);
Status check_times(Draft& draft, const Expression& expression);
// Call it after check_dates(). In a zone, it keeps the Julian days of two dates a whole number apart.
void count_calendar_days(Draft& draft, const Expression& expression);

// date_forms.cc. Values have a common form only if all that are not NULL are dates.
DateForm date_form_of(const Expression& expression);
DateForm common_form(DateForm one, DateForm other);
DateForm common_form(const std::vector<const Expression*>& values);
Status check_joined_dates(const Draft& draft, const SelectCore& core);

// trap_rules.cc
Status check_join_words(Draft& draft, const FromItem& item);

// question_rules.cc
void note_compound_order(Draft& draft, const SelectTree& tree);
Status check_question(Draft& draft, const Expression& expression, const Expression* parent);
// Call it last. It replaces `statement` by one that notices if a subquery that stands for one value has several.
void require_single_rows(Draft& draft, sqlite::Database& database, sqlite::Statement& statement);

// division_rules.cc. The first two tell whether a value is computed from a column with the flag of the same name.
bool is_reading(const Expression& expression);
bool has_whole_numbers(const Expression& expression);
void keep_fraction(Draft& draft, const Expression& expression);

// window_rules.cc. If SQLite's `complaint` is that a value of the window is no column, or that of several tables, this
// gives the SELECT with calls in its place.
std::optional<std::string> with_window_calls(const Query& query, std::string_view complaint);
void read_window_start(Draft& draft, const Expression& expression, const Expression* parent);

// reading_rules.cc. Call it once the operands are resolved, and before the kind of `parent` is inferred.
Status read_words(Draft& draft, Expression& parent);

// compound_rules.cc. `columns` has those of each of the tree's cores.
void settle_compound(Draft& draft, SelectTree& tree, const std::vector<std::vector<Column>>& columns);

// join_rules.cc. `condition` is an ON or a WHERE.
void index_joined_expressions(Draft& draft, const SelectCore& core, const Expression& condition);

// group_rules.cc. In GROUP BY and HAVING, an input column hides a result of the same name.
Status check_aliases(const Draft& draft, const SelectCore& core);
Status complete_aggregate(Draft& draft, const SelectCore& core, const Expression& expression);
// `order` is the ORDER BY that belongs to `core` alone. `is_final`: each of its groups becomes a result of the query.
Status settle_bare_columns(Draft& draft, const SelectCore& core, const std::vector<Expression>& order, bool is_final);

// partial_rows.cc. Call it last.
Status merge_partial_rows(Draft& draft, const SelectCore& core, const Expression& call);
bool counts_rows(const Expression& call);  // count(*) or count(1)

// The columns that `*` or `TABLE.*` stands for; rewrite.cc.
std::vector<std::pair<const FromItem*, const Column*>> columns_of_star(const SelectCore& core, const Expression& star);
const Column* find_column(const FromItem& item, std::string_view name);

}  // namespace edgelog::streams
