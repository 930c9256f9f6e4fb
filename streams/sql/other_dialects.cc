#include "streams/sql/other_dialects.h"

#include <algorithm>
#include <array>
#include <span>

#include "common/text/strings.h"
#include "streams/query/tokens.h"
#include "streams/query/zone.h"

namespace edgelog::streams {
namespace {

struct ForeignForm {
  // Runs of tokens, separated by |. ' stands for any text, 0 for any number, _ for any name, @zone for a text that
  // names a time zone, and $ for the start of the statement. A text in quotes stands for itself, in any case.
  std::string_view spellings;
  std::string_view advice;
};

// clang-format off
constexpr auto forms_for_times = std::to_array<ForeignForm>({
  {"interval '|interval 0|interval (|: : interval|make_interval (|date_add (|dateadd (|current_date -|current_date +|"
   "date -|date +|date ) -|date ) +",
   "to move a time, write datetime('now', '-7 days'), date(x, '-1 day'), date(x, (-n) || ' days') or "
   "datetime(event_time, '+5 minutes')"},
  {"interval '|interval 0|interval (|age (|date_diff (|datediff (|date_sub (|( epoch from|'epoch'|epoch (|date -|date ) -|"
   "event_time -|event_time ) -|- event_time|- _ . event_time|arrival_time -",
   advice_on_distances},
  {": :",
   "for :: write date(x), time(x), CAST(x AS REAL), CAST(round(x) AS INTEGER) or CAST(x AS TEXT); a time and the "
   "argument of round() need no cast"},
  {": : numeric (|: : decimal (|as numeric (|as decimal (", "for NUMERIC(10, 2) write round(1.0 * x, 2)"},
  {": : boolean|: : bool", "for a boolean write x <> 0"},
  {"date '|time '|timestamp '|timestamptz '|with time zone|as date )|as time )|as timestamp )|as timestamptz )|"
   "make_date (|make_timestamp (|to_date (",
   "write a time as plain text, such as '2026-03-01' or '2026-03-01 08:30', and its parts as date(x) and time(x)"},
  {"extract (|date_part (|datepart (|year (|month (|day (|hour (|minute (|dayofweek (|isodow (",
   "for a part of a time write CAST(strftime('%H', event_time) AS INTEGER), with %Y for the year, %m the month, %d the "
   "day, %H the hour, %M the minute, %S the second, %j the day of the year and %w the weekday, in which Sunday is 0"},
  {"( epoch from|'epoch'|epoch (",
   "the seconds since 1970 are 1.0 * unixepoch(x); divide seconds by 60.0 or 3600.0, or the fraction is lost"},
  {"isodow|'isodow'", "ISODOW is (strftime('%w', x) + 6) % 7 + 1"},
  {"( week from|date_part ( 'week'|week (|isoyear|'isoyear'|'iw'|'iyyy-iw'",
   "the ISO week is floor((strftime('%j', x, '-3 days', 'weekday 4') + 6) / 7.0), and its year "
   "strftime('%Y', x, '-3 days', 'weekday 4')"},
  {"( quarter from|date_part ( 'quarter'|quarter (", "the quarter is ceil(strftime('%m', x) / 3.0)"},
  // strftime('%Y-%m-%d %H:00', x) would merge the two passes of the hour that autumn repeats.
  {"date_trunc ( 'hour'", "the start of the hour is datetime(event_time, strftime('-00:%M:%f', event_time))"},
  {"date_trunc ( 'minute'", "the start of the minute is datetime(event_time, strftime('-00:00:%f', event_time))"},
  {"date_trunc ( 'week'", "the week's Monday is date(event_time, '-6 days', 'weekday 1')"},
  {"date_trunc ( 'quarter'",
   "the quarter begins on date(x, 'start of month', -((strftime('%m', x) - 1) % 3) || ' months')"},
  {"date_trunc (|datetrunc (",
   "for date_trunc() write date(event_time) for the day, date(event_time, 'start of month') or 'start of year', and "
   "datetime(event_time) for the second"},
  {"time_bucket (|date_bin (",
   "for buckets of 15 minutes write datetime(unixepoch(event_time) / 900 * 900, 'unixepoch'), but for days "
   "date(event_time), since a local day may have 23 or 25 hours"},
  {"now (|today (|localtimestamp", "for the present write datetime('now') or date('now')"},
  {"at time zone|timezone (|@zone",
   "for another zone write local_time(event_time, 'Europe/Amsterdam'), which the date functions take"},
  {"at time zone|timezone (|@zone|set timezone|set time zone",
   "with --zone Europe/Amsterdam, event_time and all dates that you write are in that zone, and the SELECT names none"},
  {"to_char (|dayname (|monthname (",
   "to format a time write strftime('%Y-%m-%d %H:%M', event_time), and a number printf('%.1f', x); for names write "
   "CASE strftime('%w', x) WHEN '0' THEN 'Sunday' ... END, or CASE strftime('%m', x) WHEN '01' THEN ... END"},
  {"to_timestamp (|epoch_ms (|from_unixtime (",
   "event_time is a time already, and datetime(x, 'unixepoch') makes one of seconds"},
  {"range between interval|range interval|range between '",
   "for a frame of one hour write ORDER BY unixepoch(event_time) RANGE BETWEEN 3600 PRECEDING AND CURRENT ROW, and "
   "for one of days ORDER BY round(julianday(day) - julianday('2000-01-01'))"},
  {"overlaps", "two periods overlap if a_start < b_end AND b_start < a_end"},
});

constexpr auto other_forms = std::to_array<ForeignForm>({
  {"$ describe|$ desc|$ summarize|$ show|$ \\|$ pragma",
   "`edgelog topic list` shows the topics, and SELECT * FROM topic LIMIT 5 the fields of one; each also has site, "
   "device, event_time and arrival_time"},
  {"ilike", "for x ILIKE '%Hall%' write lower(x) LIKE '%hall%'"},
  {"distinct on|qualify",
   "for one row of each group write SELECT * FROM (SELECT device, x, row_number() OVER (PARTITION BY device ORDER BY "
   "event_time DESC) AS n FROM topic) WHERE n = 1"},
  {"arg_max (|arg_min (|max_by (|min_by (|first (|last (|any_value (",
   "latest(x, y) is the x at the greatest y, and earliest(x, y) that at the least"},
  {"percentile_cont (|quantile_cont (",
   "for percentile_cont(0.95) write percentile(x, 95), without WITHIN GROUP, and once for each percentile"},
  {"percentile_disc (|quantile_disc (",
   "for a discrete percentile of each group g write SELECT g, min(x) FROM (SELECT g, x, cume_dist() OVER (PARTITION BY "
   "g ORDER BY x) AS share FROM topic WHERE x IS NOT NULL) WHERE share >= 0.95 GROUP BY g"},
  {"within group ( order by _ desc|within group ( order by _ . _ desc",
   "with DESC, a percentile is percentile(x, 100 - 95), and a discrete one takes max(x) and ORDER BY x DESC"},
  {"mode (",
   "for the commonest value of each group g write SELECT g, x FROM (SELECT g, x, row_number() OVER (PARTITION BY g "
   "ORDER BY count(*) DESC, x) AS n FROM topic WHERE x IS NOT NULL GROUP BY g, x) WHERE n = 1"},
  {"regr_count (|regr_avgx (|regr_avgy (|regr_sxx (|regr_syy (|regr_sxy (",
   "write count(*), avg(x), or count(*) * covar_pop(y, x) over the rows that have both x and y"},
  {"string_agg (|array_agg (|list (|json_agg (",
   "to list values write group_concat(x, ', '), group_concat(DISTINCT x) or json_group_array(x), over a subquery with "
   "DISTINCT or ORDER BY if those matter; for the first value in an order write earliest(x, y) or latest(x, y)"},
  {"bool_or (|bool_and (|every (|count_if (",
   "a condition is 1 or 0, so max() tells whether it holds for any row, min() for all, and sum() counts"},
  {"greatest (|least (", "for greatest() and least() write max(a, b) and min(a, b), or max(coalesce(a, b), coalesce(b, a)) if one may be NULL"},
  {"left (|right (|starts_with (|ends_with (",
   "for the ends of a text write substr(x, 1, 3) and substr(x, -3), or x GLOB 'abc*'"},
  {"position (|strpos (|contains (", "to find a part write instr(x, 'part'), which is 0 if there is none"},
  {"from 0|trim ( both|trim ( leading|trim ( trailing", "for substring(x FROM 2 FOR 3) and trim(... FROM x) write substr(x, 2, 3) and trim(x)"},
  {"char_length (|len (", "the number of characters is length(x)"},
  {"lpad (|rpad (", "to pad a number write printf('%02d', x), and a text printf('%10s', x) or printf('%-10s', x)"},
  {"repeat (", "to repeat a text n times write replace(hex(zeroblob(n)), '00', '#')"},
  {"initcap (", "for a capital at the start write upper(substr(x, 1, 1)) || lower(substr(x, 2))"},
  {"btrim (", "for btrim() write trim()"},
  {"translate (", "for translate() write replace(x, 'a', 'b') for each letter"},
  {"to_number (", "for to_number() write CAST(x AS REAL)"},
  {"cbrt (", "the cube root is power(x, 1 / 3.0)"},
  {"unnest (|string_to_array (|jsonb_array_elements (|json_array_elements (|jsonb_each (|jsonb_object_keys (",
   "to make rows of a JSON list or object write FROM topic, json_each(topic.x) AS item, which has item.key and item.value"},
  {"# >|# >>|@ >|jsonb_extract_path_text (", "for a nested value write x ->> '$.a.b'"},
  {"~ '|~ * '|similar to|regexp|regexp_matches (|regexp_match (|regexp_like (|regexp_replace (|regexp_extract (|"
   "substring ( _ from '",
   "there are no regular expressions; write x GLOB 'room[0-9]*', which must match all of x, replace(x, 'a', 'b') or "
   "split_part(x, '/', 2); x GLOB '*[0-9]' AND x NOT GLOB '*[^0-9.-]*' finds numbers"},
  {"^|* *", "for a power write power(x, 2)"},
  {"/ /|div (", "for a division without the fraction write floor(1.0 * a / b)"},
  {"any (|= all (|> all (|< all (|>= all (|<= all (|array",
   "for ANY and ALL write x IN ('a', 'b'), join several LIKE with OR, or compare with (SELECT max(y) FROM ...)"},
  {"$ (|union (|union all (|except (|intersect (", "for a part of a UNION in parentheses write SELECT * FROM (SELECT ...)"},
  {"from ( values|join ( values|) as _ (",
   "to name the columns of a subquery or of VALUES write WITH t(a, b) AS (VALUES (1, 2), (3, 4))"},
  {"ignore nulls", "for the last value that is not NULL write max(x) OVER (PARTITION BY n) around a subquery with "
   "count(x) OVER (ORDER BY event_time) AS n"},
  {"between symmetric", "write x BETWEEN min(a, b) AND max(a, b)"},
  {"limit all", "leave LIMIT ALL out"},
  {"fetch first|fetch next|select top 0", "for the first rows write LIMIT 10, or LIMIT 10 OFFSET 20, at the end"},
  {"with ties", "to keep ties, select rank() OVER (ORDER BY ...) AS n in a subquery, and write WHERE n <= 10"},
  {"tablesample", "for a sample of a tenth write WHERE random() % 10 = 0"},
  {"group by all|order by all", "name the columns, as in GROUP BY 1, 2"},
  {"rollup (|cube (|grouping sets", "for totals add a second SELECT with UNION ALL"},
  {"generate_series (",
   "for a series write WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 23), and "
   "date('2026-03-01', n || ' days') or datetime('2026-03-01', n || ' hours') for its times"},
  {"width_bucket (", "for width_bucket(x, a, b, n) write max(0, min(n + 1, floor(1.0 * n * (x - a) / (b - a)) + 1))"},
  {"try_cast (", "CAST(x AS REAL) gives NULL for a text that is no number"},
});

constexpr auto forms_for_joins = std::to_array<ForeignForm>({
  {"anti join", "for ANTI JOIN write FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.key = a.key)"},
    {"semi join", "for SEMI JOIN write FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.key = a.key)"},
    {"asof", "for ASOF JOIN select (SELECT latest(x) FROM b WHERE b.key = a.key AND b.time_ms <= a.time_ms)"},
    {"positional join", "rows have no order; join on row_number() OVER (ORDER BY time_ms) of each side"},
    {"lateral", "write a subquery among the results: (SELECT x FROM b WHERE b.device = a.device ORDER BY ... LIMIT 1)"},
});
// clang-format on

bool is_spelled(const Token& token, std::string_view word, std::string_view sql) {
  if (word == "_") return token.is_name;
  if (word == "@zone")
    return token.is("'") && token.end - token.at > 2 &&
           Zone::named(std::string(sql.substr(token.at + 1, token.end - token.at - 2))).has_value();
  if (word.size() == 1 || !word.starts_with('\'')) return token.is(word);
  return text::lower_case(sql.substr(token.at, token.end - token.at)) == word;
}

bool has_run(std::span<const Token> tokens, std::string_view spelling, std::string_view sql) {
  std::vector<std::string> words = text::split(spelling, ' ');
  const bool at_start = words.front() == "$";
  if (at_start) words.erase(words.begin());
  const auto found = std::ranges::search(
      tokens, words, [&](const Token& token, const std::string& word) { return is_spelled(token, word, sql); });
  return !found.empty() && (!at_start || found.begin() == tokens.begin());
}

}  // namespace

std::string advice_on_other_dialects(std::string_view sql) {
  const std::vector<Token> tokens = tokens_of(sql);
  std::string all;
  const auto advise = [&](const ForeignForm& form) {
    if (std::ranges::any_of(text::split(form.spellings, '|'), [&](auto& each) { return has_run(tokens, each, sql); }))
      all.append(all.empty() ? "" : "; ").append(form.advice);
  };
  std::ranges::for_each(forms_for_times, advise);
  std::ranges::for_each(other_forms, advise);
  std::ranges::for_each(forms_for_joins, advise);
  return all;
}

}  // namespace edgelog::streams
