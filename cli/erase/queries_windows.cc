#include "cli/erase/queries_windows.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/erase/logs.h"
#include "cli/erase/queries_list.h"
#include "common/json/object.h"
#include "lake/reader/history.h"
#include "ops/kafka/groups.h"
#include "ops/kafka/topics.h"
#include "streams/query/grid.h"

namespace edgelog::ops::erasing {
namespace {

using EventPeriod = std::pair<std::int64_t, std::int64_t>;

class SharedWindows {
 public:
  SharedWindows(Cluster& cluster, const cli::Lakes& lakes, std::vector<lake::Request> of_events)
      : cluster_(cluster), lakes_(lakes), of_events_(std::move(of_events)) {}

  // False if a result has to go although it rests on events that stay.
  Result<bool> narrow(lake::Request& request) {
    const auto grids = TAKE(grids_before(request.topic));
    const std::int64_t from = request.from.value_or(WallMillis{0}).value(),
                       to = request.to.value_or(WallMillis{0}).value();
    // Each spans the windows that one edge of the period cuts.
    EventPeriod at_start{from, from}, at_end{to, to};
    for (const streams::Windows& windows : grids) {
      at_start = {windows.first_containing(at_start.first), windows.end_of(at_start.second - 1)};
      at_end = {windows.first_containing(at_end.first), windows.end_of(at_end.second + request.results->back_ms - 1)};
    }
    const bool shares_start = TAKE(request.from ? has_events({at_start.first, from}) : Result<bool>(false));
    const bool shares_end = TAKE(request.to ? has_events({to, at_end.second}) : Result<bool>(false));
    if (!shares_start && !shares_end) return true;
    const bool is_possible =
        TAKE(can_compute(request.topic, {(shares_start ? at_start : at_end).first - request.results->back_ms,
                                         (shares_end ? at_end : at_start).second}));
    if (!is_possible) return false;
    if (shares_start) request.from = WallMillis{at_start.second};
    if (shares_end) request.to = WallMillis{std::max<std::int64_t>(at_end.first, 0)};
    if (shares_end) request.results->back_ms = 0;
    return true;
  }

 private:
  // Those that write the topic, and those before them.
  std::vector<cli::QueryLink> queries_before(const std::string& topic) const {
    std::vector<cli::QueryLink> queries = lakes_.queries();
    std::erase_if(queries, [&](const cli::QueryLink& query) {
      return query.to != topic && !std::ranges::contains(cli::topics_downstream(lakes_.queries(), {query.to}), topic);
    });
    return queries;
  }

  // The shortest come first.
  Result<std::vector<streams::Windows>> grids_before(const std::string& topic) {
    std::set<std::string> texts;
    for (const cli::QueryLink& query : queries_before(topic)) {
      const auto checkpoints = TAKE(read_offset_metadata(cluster_, std::string(cli::query_group_prefix) + query.name));
      for (const OffsetMetadata& checkpoint : checkpoints)
        texts.insert(json::Object::parse(checkpoint.text).value_or(json::Object()).text("windows"));
    }
    std::vector<streams::Windows> grids;
    for (const std::string& text : texts)
      if (streams::Windows windows = streams::windows_of_grid(text)) grids.push_back(std::move(windows));
    std::ranges::sort(grids, {}, &streams::Windows::size);
    return grids;
  }

  Result<bool> search(lake::Request request, EventPeriod period) {
    request.from = WallMillis{std::max<std::int64_t>(period.first, 0)};
    request.to = WallMillis{period.second};
    auto in_log = TAKE(preview_logs(cluster_, {{request}}));
    if (!in_log[request.topic].shown.empty()) return true;
    return lakes_.with_table(request.topic).empty() ? Result<bool>(false) : lake_has_rows(cluster_, request);
  }

  // Whether events of this period meet the conditions.
  Result<bool> has_events(EventPeriod period) {
    if (period.first >= period.second) return false;
    if (const auto known = searched_.find(period); known != searched_.end()) return known->second;
    bool has_any = false;
    for (const lake::Request& request : of_events_)
      if (!has_any) has_any = TAKE(search(request, period));
    return searched_[period] = has_any;
  }

  Result<bool> is_complete(const std::string& topic, EventPeriod period) {
    const lake::Selection selection{.from_ms = std::max<std::int64_t>(period.first, 1), .to_ms = period.second};
    const auto history = TAKE(History::open(cluster_, topic, selection, Prefer::log));
    return std::ranges::none_of(history.missing(), [](const MissingPeriod& missing) {
      return missing.kind == MissingPeriod::Kind::expired || missing.kind == MissingPeriod::Kind::hole;
    });
  }

  // A query with previous() computes no window twice, and only such a query compacts its results.
  Result<bool> can_compute(const std::string& topic, EventPeriod period) {
    for (const cli::QueryLink& query : queries_before(topic)) {
      const auto written = TAKE(cluster_.topic(query.to));
      std::vector<Topic> results{written};
      add_retention(cluster_, results);
      if (results[0].cleanup.contains("compact")) return false;
    }
    for (const lake::Request& request : of_events_)
      if (auto is_whole = is_complete(request.topic, period); !is_whole || !*is_whole) return is_whole;
    return true;
  }

  Cluster& cluster_;
  const cli::Lakes& lakes_;
  const std::vector<lake::Request> of_events_;
  std::map<EventPeriod, bool> searched_;
};

}  // namespace

Result<std::vector<std::string>> spare_shared_windows(Cluster& cluster, const cli::Lakes& lakes,
                                                      const std::vector<std::string>& named,
                                                      std::vector<lake::Request>& requests) {
  std::vector<lake::Request> of_events = requests;
  std::erase_if(of_events, [&](const lake::Request& request) {
    return request.results || !std::ranges::contains(named, request.topic) || !cluster.topic(request.topic);
  });
  const std::vector<std::string> results = cli::topics_downstream(lakes.queries(), named);
  SharedWindows windows(cluster, lakes, std::move(of_events));
  std::vector<std::string> sentences;
  for (lake::Request& request : requests) {
    if (!request.results || (!request.from && !request.to) || !std::ranges::contains(results, request.topic) ||
        !cluster.topic(request.topic))
      continue;
    const bool is_exact = TAKE(windows.narrow(request));
    if (!is_exact)
      sentences.push_back(
          fmt::format("The results in {} at the edges of the period also rest on events that stay. They cannot be "
                      "computed again, so "
                      "those with this value would go whole.",
                      request.topic));
  }
  return sentences;
}

}  // namespace edgelog::ops::erasing
