#include "erase/run/queries_windows.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/text/iso8601.h"
#include "erase/run/logs.h"
#include "erase/run/queries_list.h"
#include "lake/reader/history.h"
#include "lake/reader/log_start.h"
#include "ops/kafka/topics.h"
#include "ops/model/format.h"
#include "streams/query/grid.h"

namespace edgelog::ops::erasing {
namespace {

using EventPeriod = std::pair<std::int64_t, std::int64_t>;

// Those that write the topic, and those before them.
std::vector<cli::QueryLink> queries_before(const cli::Lakes& lakes, const std::string& topic) {
  std::vector<cli::QueryLink> queries = lakes.queries();
  std::erase_if(queries, [&](const cli::QueryLink& query) {
    return query.to != topic && !std::ranges::contains(cli::topics_downstream(lakes.queries(), {query.to}), topic);
  });
  return queries;
}

// Each spans the windows that one edge of a request's period cuts.
struct CutWindows {
  EventPeriod at_start, at_end;
};

class SharedWindows {
 public:
  SharedWindows(Cluster& cluster, const cli::Lakes& lakes, std::vector<lake::Request> of_events)
      : cluster_(cluster), lakes_(lakes), of_events_(std::move(of_events)) {}

  // False if a result has to go although it rests on events that stay.
  Result<bool> narrow(lake::Request& request) {
    const std::int64_t from = request.from.value_or(WallMillis{0}).value(),
                       to = request.to.value_or(WallMillis{0}).value();
    const auto [at_start, at_end] = cut_by(request);
    const bool shares_start = TAKE(request.from ? has_events({at_start.first, from}) : Result<bool>(false));
    const bool shares_end = TAKE(request.to ? has_events({to, at_end.second}) : Result<bool>(false));
    if (!shares_start && !shares_end) return true;
    const bool is_possible = !uses_previous(cluster_, lakes_, request.topic) &&
                             TAKE(is_complete({(shares_start ? at_start : at_end).first - request.results->back_ms,
                                               (shares_end ? at_end : at_start).second}));
    if (!is_possible) return false;
    if (shares_start) request.from = WallMillis{at_start.second};
    if (shares_end) request.to = WallMillis{std::max<std::int64_t>(at_end.first, 0)};
    if (shares_end) request.results->back_ms = 0;
    return true;
  }

  // False if the results of later events have to go while their windows reach back to now. A query with previous()
  // computes only its own open windows again.
  Result<bool> spare_open_windows(lake::Request& request) {
    const std::int64_t now = io::wall_now().value(), open_from = first_window_with(now, {request.topic});
    const std::int64_t back_ms = request.results->back_ms;
    if (grids_before(request.topic).empty()) return true;
    if (queries_before(lakes_, request.topic).size() > 1 && uses_previous(cluster_, lakes_, request.topic))
      return false;
    const bool is_possible = TAKE(is_complete({open_from - back_ms, now}));
    if (is_possible) request.results->open_from = WallMillis{open_from};
    return is_possible || (request.to && request.to->value() + back_ms <= open_from);
  }

  // The topics that the results rest on, that the erasure leaves alone, and in which events meet its conditions.
  Result<std::vector<std::string>> other_inputs_with_value(const lake::Request& request) {
    if (of_events_.empty()) return std::vector<std::string>();
    const auto [at_start, at_end] = cut_by(request);
    const EventPeriod period{at_start.first - request.results->back_ms, request.to ? at_end.second : lake::span_ms_max};
    std::vector<std::string> others;
    for (const std::string& topic : first_inputs_of(request.topic)) {
      if (std::ranges::contains(of_events_, topic, &lake::Request::topic)) continue;
      lake::Request in_other = of_events_.front();
      in_other.topic = topic;
      if (const bool has_value = TAKE(search(in_other, period)); has_value) others.push_back(topic);
    }
    return others;
  }

  // Ends the request where its query can correct all windows: it needs their events, and to retract a result it has to
  // find it in the log. False if earlier results stay in the request.
  Result<bool> leave_to_query(lake::Request& request) {
    const auto grids = grids_before(request.topic);
    const auto has_no_windows = [&](const cli::QueryLink& one) {
      return one.to == request.topic && one.grid == "none";
    };
    if (grids.empty() || std::ranges::any_of(lakes_.queries(), has_no_windows) ||
        uses_previous(cluster_, lakes_, request.topic))
      return false;
    const WallMillis from = request.from.value_or(WallMillis{0});
    std::int64_t since = 0;
    for (const std::string& topic : first_inputs_of(request.topic))
      since = std::max(since, TAKE(complete_since(topic, {1, io::wall_now().value()})));
    if (since > 0) since += request.results->back_ms;
    for (const cli::QueryLink& query : queries_before(lakes_, request.topic)) {
      if (!cluster_.topic(query.to)) continue;
      const auto partitions = TAKE(read_partitions(cluster_, query.to));
      since = std::max(since, log_complete_since_ms(cluster_, partitions));
    }
    if (since >= request.to.value_or(io::wall_now()).value()) return false;
    for (const streams::Windows& windows : grids) since = since > 0 ? windows.first_from(since) : 0;
    request.results->back_ms = 0;
    if (since > from.value()) {
      request.to = std::min(WallMillis{since}, request.to.value_or(WallMillis{since}));
      return false;
    }
    request.from = request.to = WallMillis{0};
    return true;
  }

 private:
  CutWindows cut_by(const lake::Request& request) const {
    const std::int64_t from = request.from.value_or(WallMillis{0}).value(),
                       to = request.to.value_or(WallMillis{0}).value();
    EventPeriod at_start{from, from}, at_end{to, to};
    for (const streams::Windows& windows : grids_before(request.topic)) {
      at_start = {windows.first_containing(at_start.first), windows.end_of(at_start.second - 1)};
      at_end = {windows.first_containing(at_end.first), windows.end_of(at_end.second + request.results->back_ms - 1)};
    }
    return {at_start, at_end};
  }

  // The topics of events from which the results stem.
  std::set<std::string> first_inputs_of(const std::string& topic) const {
    std::set<std::string> inputs;
    for (const cli::QueryLink& query : queries_before(lakes_, topic)) inputs.insert_range(query.from);
    std::erase_if(inputs, [&](const std::string& input) {
      return !cluster_.topic(input) || std::ranges::contains(lakes_.queries(), input, &cli::QueryLink::to);
    });
    return inputs;
  }

  // The earliest time of a result in the last topic of `path` that an event at `time_ms` can change.
  // NOLINTNEXTLINE(misc-no-recursion): `path` limits it.
  std::int64_t first_window_with(std::int64_t time_ms, const std::vector<std::string>& path) const {
    std::int64_t first_ms = time_ms;
    for (const cli::QueryLink& query : lakes_.queries()) {
      if (query.to != path.back()) continue;
      const streams::Windows windows = streams::windows_of_grid(query.grid);
      for (const std::string& input : query.from) {
        std::vector<std::string> longer = path;
        longer.push_back(input);
        const std::int64_t input_ms = std::ranges::contains(path, input) ? time_ms : first_window_with(time_ms, longer);
        first_ms = std::min(first_ms, windows ? windows.first_containing(input_ms) : input_ms);
      }
    }
    return first_ms;
  }

  // The shortest come first.
  std::vector<streams::Windows> grids_before(const std::string& topic) const {
    std::set<std::string> texts;
    for (const cli::QueryLink& query : queries_before(lakes_, topic)) texts.insert(query.grid);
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

  // The log or a lake still has the period's events from this time on. It is 0 if none is lost.
  Result<std::int64_t> complete_since(const std::string& topic, EventPeriod period) {
    const lake::Selection selection{.from_ms = std::max<std::int64_t>(period.first, 1), .to_ms = period.second};
    const auto history = TAKE(History::open(cluster_, topic, selection, Prefer::log));
    std::int64_t since = 0;
    for (const MissingPeriod& missing : history.missing())
      if (missing.kind == MissingPeriod::Kind::expired || missing.kind == MissingPeriod::Kind::hole)
        since = std::max(since, std::clamp<std::int64_t>(missing.to_ms, 1, lake::span_ms_max));
    return since;
  }

  Result<bool> is_complete(EventPeriod period) {
    for (const lake::Request& request : of_events_)
      if (const auto since = TAKE(complete_since(request.topic, period)); since > 0) return false;
    return true;
  }

  Cluster& cluster_;
  const cli::Lakes& lakes_;
  const std::vector<lake::Request> of_events_;
  std::map<EventPeriod, bool> searched_;
};

// Returns whether the query corrects all results, so that the request takes none.
Result<bool> spare_other_inputs(SharedWindows& windows, lake::Request& request, std::vector<std::string>& sentences) {
  const auto others = TAKE(windows.other_inputs_with_value(request));
  if (others.empty()) return false;
  const std::optional<WallMillis> to = request.to;
  const bool is_exact = TAKE(windows.leave_to_query(request));
  const std::string lost = request.to == to ? "They" : "Those before " + text::format_iso8601(*request.to);
  sentences.push_back(
      fmt::format("The results in {} also rest on {}, where events with this value stay unless you name that too. {}",
                  request.topic, joined(others),
                  is_exact ? "They would be computed again from those."
                           : lost + " cannot be computed again, so those with this value would go whole."));
  return is_exact;
}

Status spare_closed_windows(SharedWindows& windows, lake::Request& request, std::vector<std::string>& sentences) {
  const bool has_period = request.from || request.to;
  const bool takes_none = TAKE(spare_other_inputs(windows, request, sentences));
  if (takes_none || !has_period) return Ok{};
  if (const bool is_exact = TAKE(windows.narrow(request)); !is_exact)
    sentences.push_back(
        fmt::format("The results in {} at the edges of the period also rest on events that stay. "
                    "They cannot be computed again, so those with this value would go whole.",
                    request.topic));
  return Ok{};
}

}  // namespace

// Such a query computes no closed window twice, and only such a query compacts its results.
bool uses_previous(Cluster& cluster, const cli::Lakes& lakes, const std::string& topic) {
  std::vector<Topic> results;
  for (const cli::QueryLink& query : queries_before(lakes, topic))
    if (const auto written = cluster.topic(query.to)) results.push_back(*written);
  add_retention(cluster, results);
  return std::ranges::any_of(results, [](const Topic& one) { return one.cleanup.contains("compact"); });
}

Result<std::vector<std::string>> spare_shared_windows(Cluster& cluster, const cli::Lakes& lakes,
                                                      const std::vector<std::string>& named,
                                                      std::vector<lake::Request>& requests) {
  std::vector<lake::Request> of_events = requests;
  std::erase_if(of_events, [&](const lake::Request& request) {
    return request.results || !std::ranges::contains(named, request.topic) || !cluster.topic(request.topic);
  });
  const std::vector<std::string> reached = cli::topics_downstream(lakes.queries(), named);
  std::set<std::string> computed;  // The user may have named a query's input and its results.
  for (const std::string& topic : named) computed.insert_range(cli::topics_downstream(lakes.queries(), {topic}));
  SharedWindows windows(cluster, lakes, std::move(of_events));
  std::vector<std::string> sentences;
  for (lake::Request& request : requests) {
    if (!request.results || !computed.contains(request.topic) || !cluster.topic(request.topic)) continue;
    if (const bool is_spared = TAKE(windows.spare_open_windows(request)); !is_spared)
      sentences.push_back(
          fmt::format("The open windows of {} cannot be computed again, so their results with this "
                      "value would go whole, even if later events are in them.",
                      request.topic));
    if (std::ranges::contains(reached, request.topic)) TRY(spare_closed_windows(windows, request, sentences));
  }
  return sentences;
}

}  // namespace edgelog::ops::erasing
