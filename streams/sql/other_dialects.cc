#include "streams/sql/other_dialects.h"

#include <algorithm>
#include <array>
#include <span>

#include "common/text/strings.h"
#include "streams/sql/tokens.h"

namespace edgelog::streams {
namespace {

struct ForeignForm {
  // Runs of tokens, separated by |. ' stands for any text, 0 for any number, and $ for the start of the statement.
  std::string_view spellings;
  std::string_view advice;
};

// clang-format off
constexpr auto forms_for_times = std::to_array<ForeignForm>({
  {"interval '|interval 0|interval (|date_add (|dateadd (|current_date -|current_date +",
   "to move a time, write datetime('now', '-7 days'), date('now', '-1 day') or datetime(event_time, '+5 minutes'); to "
   "compare the distance of two times, write unixepoch(b) - unixepoch(a) > 300, in seconds"},
  {": :",
   "for :: write date(x), time(x), CAST(x AS REAL), CAST(round(x) AS INTEGER) or CAST(x AS TEXT); a time such as "
   "'2026-03-01 08:30' and the argument of round() need no cast"},
  {"date '|time '|timestamp '|timestamptz '|as date )|as time )|as timestamp )|as timestamptz )|make_date (|to_date (",
   "write a time as plain text, such as '2026-03-01' or '2026-03-01 08:30', and its parts as date(x) and time(x)"},
  {"extract (|date_part (|datepart (|year (|month (|day (|hour (|minute (|dayofweek (|isodow (|epoch (",
   "for a part of a time write CAST(strftime('%H', event_time) AS INTEGER), with %Y for the year, %m the month, %d the "
   "day, %H the hour, %M the minute, %j the day of the year and %w the weekday (Sunday is 0; for ISODOW it is 7); for "
   "EPOCH write unixepoch(x), or unixepoch(b) - unixepoch(a)"},
  {"date_trunc (|datetrunc (",
   "for date_trunc() write date(event_time) for the day, strftime('%Y-%m-%d %H:00', event_time) for the hour, "
   "strftime('%Y-%m-%d %H:%M', event_time) for the minute, date(event_time, '-6 days', 'weekday 1') for the week, or "
   "date(event_time, 'start of month')"},
  {"time_bucket (|date_bin (",
   "for buckets of 15 minutes write datetime(unixepoch(event_time) / 900 * 900, 'unixepoch')"},
  {"now (|today (|localtimestamp", "for the present write datetime('now') or date('now')"},
  {"at time zone|timezone (",
   "for another zone write local_time(event_time, 'Europe/Amsterdam'), which date() and strftime() take"},
  {"to_char (|dayname (|monthname (",
   "to format a time write strftime('%Y-%m-%d %H:%M', event_time); %w is the weekday as a number, and Sunday is 0"},
  {"to_timestamp (|epoch_ms (|from_unixtime (",
   "event_time is a time already, and datetime(x, 'unixepoch') makes one of seconds"},
  {"age (|date_diff (|datediff (|date_sub (", "the seconds between two times are unixepoch(b) - unixepoch(a)"},
  {"range between interval|range interval",
   "for a frame of one hour write ORDER BY unixepoch(event_time) RANGE BETWEEN 3600 PRECEDING AND CURRENT ROW"},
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
  {"percentile_cont (|quantile_cont (", "for a percentile write percentile(x, 95) or median(x), without WITHIN GROUP"},
  {"percentile_disc (|quantile_disc (",
   "for a discrete percentile write SELECT min(x) FROM (SELECT x, cume_dist() OVER (ORDER BY x) AS share FROM topic "
   "WHERE x IS NOT NULL) WHERE share >= 0.95"},
  {"mode (", "for the commonest value write GROUP BY x ORDER BY count(*) DESC LIMIT 1"},
  {"stddev_samp (|stddev_pop (|variance (|var_samp (|var_pop (",
   "stddev(x) is that of a sample, and power(stddev(x), 2) its variance; for a population, multiply the variance by "
   "(count(x) - 1.0) / count(x)"},
  {"corr (|covar_pop (",
   "the covariance is avg(x * y) - avg(x) * avg(y) over the rows that have both; for corr() divide it by "
   "sqrt((avg(x * x) - avg(x) * avg(x)) * (avg(y * y) - avg(y) * avg(y)))"},
  {"string_agg (|array_agg (|list (|json_agg (",
   "to list values write group_concat(x, ', '), group_concat(DISTINCT x) or json_group_array(x), over a subquery with "
   "ORDER BY if their order matters"},
  {"bool_or (|bool_and (|every (|count_if (",
   "a condition is 1 or 0, so max() tells whether it holds for any row, min() for all, and sum() counts"},
  {"greatest (|least (", "for greatest() and least() write max(a, b) and min(a, b), which are NULL if a or b is"},
  {"left (|right (|starts_with (|ends_with (",
   "for the ends of a text write substr(x, 1, 3) and substr(x, -3), or x GLOB 'abc*'"},
  {"position (|strpos (|contains (", "to find a part write instr(x, 'part'), which is 0 if there is none"},
  {"from 0|trim ( both|trim ( leading|trim ( trailing", "for substring(x FROM 2 FOR 3) and trim(... FROM x) write substr(x, 2, 3) and trim(x)"},
  {"char_length (|len (", "the number of characters is length(x)"},
  {"lpad (", "to pad a number write printf('%02d', x)"},
  {"~ '|~ * '|similar to|regexp|regexp_matches (|regexp_like (|regexp_replace (|regexp_extract (",
   "there are no regular expressions; write x GLOB 'room[0-9]*', replace(x, 'a', 'b') or split_part(x, '/', 2)"},
  {"^|* *", "for a power write power(x, 2)"},
  {"/ /", "for a division without the fraction write floor(1.0 * a / b)"},
  {"any (|= all (|> all (|< all (|>= all (|<= all (|array",
   "for ANY and ALL write x IN ('a', 'b'), or compare with (SELECT max(y) FROM ...)"},
  {"fetch first|fetch next|select top 0", "for the first rows write LIMIT 10 at the end"},
  {"group by all|order by all", "name the columns, as in GROUP BY 1, 2"},
  {"rollup (|cube (|grouping sets", "for totals add a second SELECT with UNION ALL"},
  {"lateral|asof", "write a subquery among the results: (SELECT x FROM b WHERE b.device = a.device ORDER BY ... LIMIT 1)"},
  {"generate_series (",
   "for a series write WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 23), and "
   "date('2026-03-01', n || ' days') for its days"},
  {"width_bucket (", "for buckets write floor(x / 10) * 10"},
  {"try_cast (", "CAST(x AS REAL) gives NULL for a text that is no number"},
});
// clang-format on

bool has_run(std::span<const Token> tokens, std::string_view spelling) {
  std::vector<std::string> words = text::split(spelling, ' ');
  const bool at_start = words.front() == "$";
  if (at_start) words.erase(words.begin());
  const auto found =
      std::ranges::search(tokens, words, [](const Token& token, const std::string& word) { return token.is(word); });
  return !found.empty() && (!at_start || found.begin() == tokens.begin());
}

}  // namespace

std::string advice_on_other_dialects(std::string_view sql) {
  const std::vector<Token> tokens = tokens_of(sql);
  std::string all;
  const auto advise = [&](const ForeignForm& form) {
    if (std::ranges::any_of(text::split(form.spellings, '|'), [&](auto& each) { return has_run(tokens, each); }))
      all.append(all.empty() ? "" : "; ").append(form.advice);
  };
  std::ranges::for_each(forms_for_times, advise);
  std::ranges::for_each(other_forms, advise);
  return all;
}

}  // namespace edgelog::streams
