#include "streams/query/admission.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/config/quantity.h"
#include "streams/query/reach.h"

namespace edgelog::streams {
namespace {

template <class... T>
Error not_admitted(const Query& query, fmt::format_string<T...> format, T&&... values) {
  return {Code::invalid, fmt::format("{}: {}", query.path, fmt::format(format, std::forward<T>(values)...))};
}

std::string text_of_span(Millis span) { return config::write_duration(milliseconds(span)); }

std::string advice_of_table(const Query& query, const std::string& topic) {
  if (margin_before(query, topic) > 0 || query.topics().size() == 1) return "";
  return fmt::format(
      "topic {0} is compacted, and from.{0} gives each window only the records written in it; to join its current "
      "rows, write tables.{0} = {{ topic = \"{0}\", fields = {{ ... }} }} instead. Otherwise ",
      topic);
}

}  // namespace

RetentionPolicy policy_of(std::map<std::string, std::string> settings) {
  const auto duration = [&](const std::string& name) -> std::optional<Millis> {
    const auto millis = config::parse_integer(settings[name]);
    if (!millis) return std::nullopt;
    return *millis < 0 ? end_of_time : std::min(*millis, end_of_time);
  };
  RetentionPolicy policy{duration("retention.ms"), settings["retention.bytes"] == "-1", std::nullopt};
  if (settings["cleanup.policy"].contains("compact"))
    policy.compaction_lag = duration("min.compaction.lag.ms").value_or(0);
  policy.deletes = settings["cleanup.policy"] != "compact";
  return policy;
}

// Beyond what a window reads, the log needs room for the outage of a site: a day, or for short windows their reach.
Status check_input_lasts(const Query& query, const std::string& topic, const RetentionPolicy& policy) {
  constexpr Millis outage_min = 86'400'000, hour = 3'600'000;
  if (!query.windows) return Ok{};
  const Millis margin = margin_before(query, topic), reach = reach_of(query, topic);
  const Millis needed = reach + std::min(reach, outage_min);
  const bool compacts_early = policy.compaction_lag.value_or(end_of_time) < needed;
  if (!compacts_early && (!policy.deletes || policy.age_max.value_or(end_of_time) >= needed)) return Ok{};
  const Millis advised = needed > hour ? (needed + outage_min - 1) / outage_min * outage_min : hour;
  return not_admitted(query,
                      "{}it cannot correct its windows after an outage: {}, but topic {} keeps its records for only "
                      "{}; raise its {} to at least {}, or {}",
                      compacts_early ? advice_of_table(query, topic) : "",
                      margin > 0 ? "a view looks back " + text_of_span(margin) : "its windows are " + query.grid, topic,
                      text_of_span(compacts_early ? *policy.compaction_lag : *policy.age_max),
                      compacts_early ? "min.compaction.lag.ms" : "retention.ms", text_of_span(advised),
                      margin > 0 ? "look back less" : "keep the topic in a lake");
}

Status check_results_last(const Query& query, const RetentionPolicy& policy) {
  if (!policy.deletes || policy.age_max.value_or(end_of_time) == end_of_time) return Ok{};
  return not_admitted(query,
                      "to: retention of topic {} deletes results that previous() needs after a restart; set its "
                      "cleanup.policy to compact",
                      query.to);
}

Error shares_topic_of_previous(const Query& query, const std::string& other) {
  return not_admitted(query,
                      "to: topic {} has results of {}; a query with previous() needs a topic of its own, and a new one "
                      "when `split` changes",
                      query.to, other);
}

// Only these read their results back, and have to tell them from others in the topic.
bool names_its_task(const Query& query, bool uses_previous) {
  return query.windows || query.keep > 0 || uses_previous || !query.alarm.empty();
}

Status check_results_align(const Query& query, std::int64_t of_results, std::int64_t of_input) {
  if (!query.split || of_results >= of_input) return Ok{};
  return not_admitted(query, "topic {} has {} partitions; previous() with split = true needs {}, like the input",
                      query.to, of_results, of_input);
}

Status check_inputs_align(const Query& query, const std::map<std::string, std::int64_t>& partitions) {
  const auto differs = [&](const auto& entry) { return entry.second != partitions.begin()->second; };
  if (!query.split || std::ranges::none_of(partitions, differs)) return Ok{};
  return not_admitted(query, "split = true needs input topics with equal numbers of partitions");
}

Status check_same_split(const Query& query, bool was_split) {
  if (query.split == was_split) return Ok{};
  return not_admitted(query,
                      "the query has run with split = {}, and a change could repeat results; change it back, or give "
                      "the query a new name and a new result topic",
                      was_split);
}

Status check_same_windows(const Query& query, const EarlierResults& own) {
  if (own.has_other_time)
    return not_admitted(query,
                        "the query has run with another `time`, so records would move to other windows and count twice "
                        "beside its results in topic {}; change `time` back, or give the query a new name and a new "
                        "topic in `to`",
                        query.to);
  if (own.grid.empty() || own.grid == query.grid) return Ok{};
  return not_admitted(query,
                      "the query's windows were {} and are now {}, so it would count records twice beside its results "
                      "in topic {}; change `window`, `every` and `zone` back, or give the query a new name and a new "
                      "topic in `to`",
                      own.grid, query.grid, query.to);
}

std::optional<Millis> first_own_result(const Query& query, const EarlierResults& earlier, Millis now) {
  const Millis start = query.start_latest ? now : query.start;
  if (start == no_time) return std::nullopt;
  if (!query.windows) return earlier.has_windows ? std::nullopt : std::optional(start);
  if (!earlier.grid.empty() && earlier.grid != query.grid) return std::nullopt;
  return query.windows.first_containing(start);
}

Error repeats_predecessor(const Query& query, const std::string& predecessor, const std::string& way_on) {
  return not_admitted(query,
                      "topic {0} has results of the query {1}, and under a new name they would all count twice; name "
                      "the file {1}.toml again, give it a new topic in `to`, or {2}",
                      query.to, predecessor, way_on);
}

Error repeats_other_inputs(const Query& query, const std::string& way_on) {
  return not_admitted(query,
                      "topic {} has results that this query computed from other input topics, so the same events could "
                      "count twice; {}, or give the query a new name and a new topic in `to`",
                      query.to, way_on);
}

}  // namespace edgelog::streams
