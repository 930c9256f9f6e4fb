#include "erase/run/queries.h"

#include <fmt/core.h>

#include "common/json/object.h"
#include "common/text/iso8601.h"
#include "common/text/strings.h"
#include "erase/log/finder.h"
#include "erase/run/queries_results.h"
#include "lake/reader/history.h"
#include "lake/reader/log_start.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/recomputations.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/undone.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

using TopicNames = std::set<std::string>;
using QueryState = QueryOutcome::State;

constexpr Duration query_poll_period = milliseconds(200);
constexpr Duration instance_timeout = seconds(15);  // A service that restarts joins its group sooner.

// The times of results that cannot be computed again.
struct StalePeriod {
  std::int64_t from_ms = INT64_MAX, to_ms = 0;

  bool empty() const { return from_ms >= to_ms; }
  void add(StalePeriod other) {
    if (!other.empty()) *this = {std::min(from_ms, other.from_ms), std::max(to_ms, other.to_ms)};
  }
};

// What the checkpoints of all tasks of a query say (docs/internals/formats.md, "Queries").
struct QueryProgress {
  std::int64_t obeyed = INT64_MAX, stale_at = -1, began = INT64_MAX;
  StalePeriod stale = {}, uncorrected = {};
  bool is_dirty = false, is_outdated = false, has_windows = false, joins = false, has_instance = false;
  bool has_joined_erased_row = false;
  TopicNames tables = {};
  std::vector<Position> positions = {};

  void add(const json::Object& stored) {
    obeyed = std::min(obeyed, stored.integer("obeyed"));
    stale.add({stored.integer("stale_from"), stored.integer("stale_to")});
    uncorrected.add({stored.integer("unknown_from"), stored.integer("unknown_to")});
    stale_at = std::max(stale_at, stored.integer("stale_at"));
    began = std::min(began, stored.integer("began"));
    is_dirty |= stored.has("dirty");
    has_joined_erased_row |= stored.has("joined_until");
    is_outdated |= !stored.has("rules");
    has_windows = stored.text("windows") != "none";
    joins = stored.has("tables");
    for (std::string& topic : text::split(stored.text("tables"), ',')) tables.insert(std::move(topic));
  }
};

Result<QueryProgress> read_query_progress(Cluster& cluster, const std::string& query) {
  const std::string name = std::string(cli::query_group_prefix) + query;
  auto group = TAKE(read_group(cluster, name));
  const auto texts = TAKE(read_offset_metadata(cluster, name));
  QueryProgress progress{.has_instance = !group.members.empty(), .positions = std::move(group.positions)};
  for (const auto& [topic, metadata] : texts)
    if (const auto stored = json::Object::parse(metadata); stored && std::ranges::count(group.topics, topic) > 0)
      progress.add(*stored);
  return progress;
}

struct AwaitedQuery {
  cli::QueryLink link;
  QueryProgress progress;
  TopicNames inputs;  // with its tables

  bool reads_any(const TopicNames& topics) const { return std::ranges::find_first_of(inputs, topics) != inputs.end(); }
};

// What a query passes on to those that read its results.
struct ChainState {
  TopicNames origins = {};  // the topics whose events may reach it
  StalePeriod stale = {};
  std::string waits_for = {};  // a query that is not done
};

class QueryWait {
 public:
  QueryWait(Cluster& cluster, const cli::Lakes& lakes, const Withdrawal& withdrawal, Duration timeout)
      : cluster_(cluster), lakes_(lakes), withdrawal_(withdrawal), deadline_(io::boottime_now() + timeout) {}

  void await_recomputation_of(std::string query, std::int64_t obeyed) {
    recomputed_ = std::move(query);
    recomputed_at_ = obeyed;
  }

  Result<std::vector<QueryOutcome>> run() {
    TRY(find_queries());
    std::vector<QueryOutcome> outcomes;
    while (!waiting_.empty()) {
      AwaitedQuery query = take_next();
      auto outcome = TAKE(settle(query));
      outcomes.push_back(std::move(outcome));
    }
    return outcomes;
  }

 private:
  Status find_queries() {
    std::vector<AwaitedQuery> all;
    for (const cli::QueryLink& link : lakes_.queries()) {
      auto progress = TAKE(read_query_progress(cluster_, link.name));
      TopicNames inputs = progress.tables;
      inputs.insert(link.from.begin(), link.from.end());
      if (progress.joins) inputs.insert(tables_topic_of(link.name));
      all.push_back({link, std::move(progress), std::move(inputs)});
    }
    TopicNames reached(withdrawal_.topics.begin(), withdrawal_.topics.end());
    const auto is_reached = [&](const AwaitedQuery& query) {
      return query.reads_any(reached) || query.link.name == recomputed_;
    };
    for (auto next = std::ranges::find_if(all, is_reached); next != all.end();
         next = std::ranges::find_if(all, is_reached)) {
      reached.insert(next->link.to);
      waiting_.push_back(std::move(*next));
      all.erase(next);
    }
    return Ok{};
  }

  // One whose writers have had their turn; in a circle, any.
  AwaitedQuery take_next() {
    TopicNames unsettled;
    for (const AwaitedQuery& query : waiting_) unsettled.insert(query.link.to);
    auto next = std::ranges::find_if(waiting_, [&](const AwaitedQuery& query) { return !query.reads_any(unsettled); });
    if (next == waiting_.end()) next = waiting_.begin();
    AwaitedQuery query = std::move(*next);
    waiting_.erase(next);
    return query;
  }

  ChainState inherited_by(const AwaitedQuery& query) const {
    ChainState state{query.inputs};
    for (const auto& [topic, earlier] : chains_) {
      if (!query.inputs.contains(topic)) continue;
      state.origins.insert(earlier.origins.begin(), earlier.origins.end());
      state.stale.add(earlier.stale);
      if (state.waits_for.empty()) state.waits_for = earlier.waits_for;
    }
    return state;
  }

  struct Goal {
    std::int64_t obeyed = 0;  // the offset of edgelog.undone; 0: nothing concerns the query
    std::int64_t import_at = 0;
    bool awaits_lake = false;
    std::vector<ListedEntry> entries = {};
    std::map<std::string, std::vector<Range>> corrections = {};  // the topics of earlier queries, as they are now
  };

  void add_to_goal(const ListedEntry& listed, Goal& goal) const {
    using enum UndoneEntry::Kind;
    const UndoneEntry& entry = listed.entry;
    if (entry.changes_results()) goal.obeyed = std::max(goal.obeyed, listed.offset + 1);
    if (entry.kind == import) goal.import_at = std::max(goal.import_at, listed.offset);
    goal.entries.push_back(listed);
    goal.awaits_lake |= entry.kind == awaited_period && lakes_.topic().requests().contains(entry.request);
  }

  Result<Goal> goal_of(const AwaitedQuery& query, const ChainState& state) {
    const auto entries = TAKE(read_undone_entries(cluster_));
    Goal goal{.obeyed = recomputed_at_};
    for (const ListedEntry& listed : entries)
      if (state.origins.contains(listed.entry.topic) || listed.entry.topic == query.link.to) add_to_goal(listed, goal);
    for (const std::string& topic : query.link.from) {
      if (!chains_.contains(topic) || !cluster_.topic(topic)) continue;
      auto ranges = TAKE(whole_log(cluster_, topic));
      goal.corrections[topic] = std::move(ranges);
    }
    return goal;
  }

  static bool has_reached(const QueryProgress& progress, const Goal& goal) {
    const auto has_read = [&](const Position& position) {
      const auto ends = goal.corrections.find(position.topic);
      const auto index = static_cast<std::size_t>(position.partition.value());
      return ends == goal.corrections.end() || index >= ends->second.size() ||
             position.committed >= ends->second[index].to;
    };
    return progress.obeyed >= goal.obeyed && (goal.corrections.empty() || !progress.is_dirty) &&
           std::ranges::all_of(progress.positions, has_read);
  }

  // Returns why the query is not done, with the remedy, or else nothing.
  Result<std::string> await(AwaitedQuery& query, const Goal& goal) {
    const std::string& name = query.link.name;
    for (Instant last_seen = begun_; goal.obeyed > 0; cluster_.pause(query_poll_period)) {
      auto progress = TAKE(read_query_progress(cluster_, name));
      query.progress = std::move(progress);
      if (has_reached(query.progress, goal)) break;
      if (query.progress.is_outdated) return std::string("upgrade its edgelog-streams, and repeat this command");
      const Instant now = io::boottime_now();
      if (query.progress.has_instance) last_seen = now;
      if (now - last_seen >= instance_timeout || (now >= deadline_ && last_seen != now))
        return fmt::format(
            "no edgelog-streams runs it; start it and repeat this command, or if it is gone for good, run `edgelog "
            "group delete {}{}`",
            cli::query_group_prefix, name);
      if (now >= deadline_)
        return std::string("it goes on by itself unless `edgelog status` shows a fault; repeat this command later");
      show_progress(fmt::format("Waiting for the query {} to compute its results again", name));
    }
    return remaining_obstacle(query, goal);
  }

  bool names_table_of(const AwaitedQuery& query) const {
    return std::ranges::any_of(withdrawal_.topics, [&](const std::string& topic) {
      return query.progress.tables.contains(topic) || topic == tables_topic_of(query.link.name);
    });
  }

  std::string remaining_obstacle(const AwaitedQuery& query, const Goal& goal) const {
    if (goal.obeyed > 0 && recomputed_.empty() && !query.progress.uncorrected.empty())
      return std::string(
          "the rows that its lookup tables had are not known; run the `edgelog recompute` that `edgelog status` shows, "
          "and repeat this command");
    if (query.progress.has_joined_erased_row && names_table_of(query))
      return fmt::format(
          "they may rest on erased rows of its lookup tables; run `edgelog recompute {} --from start`, and repeat this "
          "command",
          query.link.name);
    return std::string(goal.awaits_lake ? "it waits for a lake to obey; repeat this command once that lake runs" : "");
  }

  // Only the events themselves tell which results of a query without windows depend on them.
  static StalePeriod beyond_log(const std::string& topic, const Goal& goal, std::int64_t log_from) {
    StalePeriod stale;
    for (const ListedEntry& listed : goal.entries)
      if (listed.entry.kind == UndoneEntry::Kind::period && listed.entry.topic == topic)
        stale.add({listed.entry.from_ms, std::min(listed.entry.to_ms, log_from)});
    return stale;
  }

  // No query hears of events that neither the log nor a lake has.
  Result<StalePeriod> beyond_reach(const AwaitedQuery& query, const std::string& topic, const Goal& goal) {
    if (!withdrawal_.import.empty()) return StalePeriod{};
    const auto partitions = TAKE(read_partitions(cluster_, topic));
    const std::int64_t log_from = log_complete_since_ms(cluster_, partitions);
    StalePeriod stale = query.progress.has_windows ? StalePeriod{} : beyond_log(topic, goal, log_from);
    if (query.progress.began > log_from && lakes_.with_table(topic).empty()) return stale;
    const lake::Selection selection{.from_ms = std::max<std::int64_t>(withdrawal_.from_ms, 1),
                                    .to_ms = withdrawal_.to_ms};
    const auto history = TAKE(History::open(cluster_, topic, selection, Prefer::log));
    for (const MissingPeriod& period : history.missing())
      if (period.kind == MissingPeriod::Kind::expired || period.kind == MissingPeriod::Kind::hole)
        stale.add({std::max(period.from_ms, withdrawal_.from_ms), std::min(period.to_ms, withdrawal_.to_ms)});
    return stale;
  }

  Result<StalePeriod> stale_results_of(const AwaitedQuery& query, const Goal& goal) {
    const bool is_current = withdrawal_.import.empty() || query.progress.stale_at > goal.import_at;
    StalePeriod stale = is_current ? query.progress.stale : StalePeriod{};
    for (const std::string& topic : query.link.from) {
      if (chains_.contains(topic) || !cluster_.topic(topic) || std::ranges::count(withdrawal_.topics, topic) == 0)
        continue;
      const auto beyond = TAKE(beyond_reach(query, topic, goal));
      stale.add(beyond);
    }
    return stale;
  }

  QueryOutcome outcome_with(const cli::QueryLink& link, StalePeriod stale) {
    if (stale.empty()) return {QueryState::done, link.name, fmt::format("The query {} is up to date", link.name)};
    const std::int64_t now = io::wall_now().value(), last_ms = std::min(stale.to_ms, now);
    const std::string what = fmt::format(
        "Results of the query {} in {}{} until {} that may rest on these events, and cannot be computed again",
        link.name, link.to, stale.from_ms > 0 ? " from " + minute_in_utc(stale.from_ms) : "",
        minute_in_utc(next_minute_ms(last_ms)));
    std::vector<Topic> topics{cluster_.topic(link.to) ? *cluster_.topic(link.to) : Topic{}};
    if (!topics[0].name.empty()) add_retention(cluster_, topics);
    if (topics[0].cleanup.find("delete") == std::string::npos || topics[0].retention_ms < 0)
      return {
          QueryState::needs_step, link.name, what,
          fmt::format("run the query under a new name with a new topic in `to`, then delete the topic {}", link.to)};
    const std::int64_t end_ms = last_ms + std::min<std::int64_t>(topics[0].retention_ms, 1LL << 46);
    return {QueryState::ends_by_itself, link.name, what,
            "until retention deletes their segment, after " + local_time_text(std::max(end_ms, now)).substr(0, 16)};
  }

  // A query without windows notes stale results itself if their times prove nothing, as with previous().
  Status hide_results_of(const AwaitedQuery& query, const Goal& goal, StalePeriod& stale) {
    const std::string& topic = query.link.to;
    if (!withdrawal_.import.empty())
      return query.progress.has_windows ? Ok{} : hide_imported_results(cluster_, topic, withdrawal_.import);
    const auto ends = withdrawal_.ends.find(topic);
    TRY(hide_replaced_results(cluster_, topic,
                              ends == withdrawal_.ends.end() ? std::vector<std::int64_t>() : ends->second));
    if (query.progress.has_windows) return Ok{};
    const bool is_only_writer = std::ranges::count(lakes_.queries(), topic, &cli::QueryLink::to) == 1;
    const auto times =
        TAKE(hide_derived_results(cluster_, query.link, goal.entries, is_only_writer && query.progress.stale.empty()));
    if (!times.empty()) stale.add({*times.begin(), *times.rbegin() + 1});
    return Ok{};
  }

  Result<QueryOutcome> settle(AwaitedQuery& query) {
    ChainState state = inherited_by(query);
    const auto goal = TAKE(goal_of(query, state));
    const auto obstacle =
        TAKE(state.waits_for.empty() ? await(query, goal)
                                     : Result<std::string>("it waits for the query " + state.waits_for));
    if (recomputed_.empty()) {
      if (goal.obeyed > 0 && obstacle.empty()) TRY(hide_results_of(query, goal, state.stale));
      const auto stale = TAKE(stale_results_of(query, goal));
      state.stale.add(stale);
    }
    ChainState& passed = chains_[query.link.to];
    passed.origins.merge(state.origins);
    passed.stale.add(state.stale);
    if (obstacle.empty()) return outcome_with(query.link, state.stale);
    passed.waits_for = state.waits_for.empty() ? query.link.name : state.waits_for;
    return QueryOutcome{QueryState::not_done, query.link.name,
                        fmt::format("The query {} has not computed its results again", query.link.name), obstacle};
  }

  Cluster& cluster_;
  const cli::Lakes& lakes_;
  const Withdrawal& withdrawal_;
  const Instant begun_ = io::boottime_now(), deadline_;
  std::string recomputed_;
  std::int64_t recomputed_at_ = 0;
  std::vector<AwaitedQuery> waiting_;
  std::map<std::string, ChainState> chains_;  // by the topics of the queries that have had their turn
};

}  // namespace

Result<std::vector<QueryOutcome>> await_queries(Cluster& cluster, cli::Lakes& lakes, const Withdrawal& withdrawal,
                                                Duration timeout) {
  if (lakes.queries().empty()) return std::vector<QueryOutcome>();
  TRY(release_lake_periods(cluster, lakes));
  return QueryWait(cluster, lakes, withdrawal, timeout).run();
}

Result<std::vector<QueryOutcome>> await_recomputation(Cluster& cluster, const cli::Lakes& lakes,
                                                      const std::string& query, Duration timeout) {
  const auto list = TAKE(whole_log(cluster, undone_topic));
  const Withdrawal nothing;
  QueryWait wait(cluster, lakes, nothing, timeout);
  wait.await_recomputation_of(query, list.at(0).to);
  return wait.run();
}

}  // namespace edgelog::ops::erasing
