#include "cli/erase/logs.h"

#include <fmt/core.h>

#include <algorithm>

#include "cli/lake/requests.h"
#include "common/uplink/names.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

Result<std::vector<Range>> ranges_to_search(Cluster& cluster, const LogSearch& search, const std::string& topic) {
  auto ranges = whole_log(cluster, topic);
  const auto starts = search.starts.find(topic);
  if (!ranges || starts == search.starts.end()) return ranges;
  for (Range& range : *ranges) {
    const auto start = starts->second.find(range.partition);
    range.from = start == starts->second.end() ? range.to : std::max(range.from, start->second);
  }
  return ranges;
}

Result<Found> search_topic(Cluster& cluster, const LogSearch& search, const std::string& topic, bool are_sent) {
  auto erasures = with_reach_in_log(cluster, topic, requests_for(topic, search.requests));
  auto ranges = ranges_to_search(cluster, search, topic);
  TRY(erasures);
  TRY(ranges);
  for (lake::Erasure& erasure : *erasures) erasure.reach.all_rows = !are_sent;
  Finder finder(cluster.options(), topic, *erasures);
  TRY(finder.search_log(cluster, *ranges, [&] {
    show_progress(fmt::format("Searched {} of {}", plural(finder.found().searched, "event"), topic));
    return true;
  }));
  return finder.found();
}

Result<FoundByTopic> search_topics(Cluster& cluster, const LogSearch& search, bool are_sent) {
  FoundByTopic found;
  for (const Topic& topic : std::vector(cluster.topics())) {
    if (!may_have_erased_events(topic.name) || requests_for(topic.name, search.requests).empty()) continue;
    auto in_topic = TAKE(search_topic(cluster, search, topic.name, are_sent));
    found[topic.name] = std::move(in_topic);
  }
  return found;
}

Status list_shown(Cluster& cluster, Hidden& hidden) {
  for (const auto& [topic, found] : hidden.last) {
    if (found.shown.empty()) continue;
    TRY(list_erased_places(cluster, topic, found.shown));
    hidden.listed[topic] += std::ssize(found.shown);
  }
  cluster.pause(PlaceList::age_max);
  return Ok{};
}

// A letter may have the value under the maker's name, or in a list. Returns whether it has hidden any.
Result<bool> hide_own_letters(Cluster& cluster, LetterIds ids, Hidden& hidden) {
  for (const auto& [topic, found] : hidden.last) ids.insert(found.letters.begin(), found.letters.end());
  const auto letters = TAKE(hide_letters(cluster, ids));
  if (letters > 0) hidden.listed[std::string(uplink::dead_letter_topic)] += letters;
  return letters > 0;
}

}  // namespace

std::int64_t Hidden::events() const {
  std::int64_t sum = 0;
  for (const auto& [topic, count] : listed) sum += count;
  return sum;
}

Result<FoundByTopic> preview_logs(Cluster& cluster, const LogSearch& search) {
  return search_topics(cluster, search, false);
}

Status hide_events(Cluster& cluster, const LogSearch& search, Hidden& hidden) {
  constexpr int searches_max = 4;
  const auto is_hidden = [](const auto& entry) { return entry.second.shown.empty(); };
  for (int round = 1;; ++round) {
    TRY(cluster.retrying([&cluster] { return cluster.refresh(); }));
    auto found = TAKE(search_topics(cluster, search, true));
    hidden.last = std::move(found);
    if (round == searches_max) return Ok{};
    const bool shows_events = !std::ranges::all_of(hidden.last, is_hidden);
    if (shows_events) TRY(list_shown(cluster, hidden));
    const auto had_letters = TAKE(hide_own_letters(cluster, search.letters, hidden));
    if (had_letters) cluster.pause(PlaceList::age_max);
    if (!shows_events && !had_letters) return Ok{};
  }
}

Result<std::int64_t> hide_by_stored_requests(Cluster& cluster, const std::string& topic) {
  TRY(cluster.retrying([&cluster] { return cluster.refresh(); }));
  if (!cluster.topic(lake::erasures_topic)) return std::int64_t{0};
  cli::ErasureTopic stored(cluster);
  TRY(stored.catch_up());
  LogSearch search;
  for (const auto& [id, request] : stored.requests())
    if (topic.empty() || request.topic == topic) search.requests.push_back(request);
  Hidden hidden;
  TRY(hide_events(cluster, search, hidden));
  return hidden.events();
}

}  // namespace edgelog::ops::erasing
