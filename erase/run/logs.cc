#include "erase/run/logs.h"

#include <fmt/core.h>

#include <algorithm>
#include <ranges>

#include "cli/lake/requests.h"
#include "common/io/loop.h"
#include "common/uplink/names.h"
#include "erase/run/remains.h"
#include "erase/run/undated_letters.h"
#include "ops/adapters/terminal.h"
#include "ops/model/format.h"

namespace edgelog::ops::erasing {
namespace {

struct Hidden {
  std::map<std::string, std::int64_t> listed;  // by topic
  FoundByTopic last;                           // What it still has as shown is not hidden.

  std::int64_t events() const {
    return std::ranges::fold_left(std::views::values(listed), std::int64_t{0}, std::plus());
  }
};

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

// It ends with a search that finds nothing more, since a site may be delivering earlier events right now.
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

class LogStore final : public Store {
 public:
  explicit LogStore(Act& act) : act_(act) {}

  Status preview(Preview& preview) override {
    const auto by_topic = TAKE(preview_logs(act_.cluster, {act_.requests}));
    for (const auto& [topic, found] : by_topic) {
      preview.events += previewed_[topic] = std::ssize(found.shown);
      preview.hashes.insert_range(found.hashes);
      preview.fields[topic].insert_range(found.fields);
      if (found.named > 0) preview.may_match.insert(topic);
      act_.letters.insert_range(found.letters);
      if (found.shown.empty() && !std::ranges::contains(act_.named, topic)) continue;
      preview.lines.push_back(fmt::format("Readers would lose {} of {} in the log of {}{}{}.",
                                          count_text(std::ssize(found.shown)), plural(found.searched, "event"), topic,
                                          found.keys.empty() ? "" : ", with keys such as ", joined(found.keys)));
    }
    return Ok{};
  }

  Status obey(Outcome& /*outcome*/) override {
    return hide_events(act_.cluster, {act_.requests, act_.starts, act_.letters}, hidden_);
  }

  void add_remains(Outcome& outcome) override {
    for (const auto& [topic, found] : hidden_.last)  // `edgelog watch` may have hidden them first.
      if (const std::int64_t gone = previewed_[topic] - std::ssize(found.shown); gone > 0)
        hidden_.listed[topic] = std::max(hidden_.listed[topic], gone);
    outcome.events = hidden_.events();
    outcome.in_log_until_ms = io::wall_now().value();
    for (const auto& [topic, events] : hidden_.listed)
      outcome.done.push_back(fmt::format("Erased {} of {} for edgelog's readers.", plural(events, "event"), topic));
    for (const auto& [topic, found] : hidden_.last) add_remains_in(topic, found, outcome);
    if (!act_.is_erasure() || (!act_.from && !act_.to)) return;
    if (const Status added = add_spared_letters(act_.cluster, act_.requests, outcome); !added)
      outcome.failures.push_back(added.error().what);
  }

 private:
  void add_remains_in(const std::string& topic, const Found& found, Outcome& outcome) const {
    if (!found.shown.empty())
      outcome.failures.push_back(
          fmt::format("readers still show {} of {}", plural(std::ssize(found.shown), "event"), topic));
    if (found.foreign > 0)
      outcome.add_step(
          fmt::format("{} in {} with the value, from devices without events in these topics",
                      plural(found.foreign, "refused message"), topic),
          fmt::format("if `edgelog consume {0}` shows that they are this person's, repeat the command for {0}", topic));
    if (found.loose > 0 && act_.is_erasure())
      outcome.add_step(fmt::format("{} of {} with the value in another field", plural(found.loose, "event"), topic),
                       step_for_loose_matches(act_, topic));
    if (found.named == 0) return;
    const std::int64_t own_ms =
        outcome.remainders.emplace_back(remainder_in_log(act_.cluster, topic, found.named)).until_ms;
    std::int64_t& until_ms = outcome.in_log_until_ms;
    until_ms = std::min(own_ms, until_ms) == unknown ? unknown : std::max(until_ms, own_ms);
  }

  Act& act_;
  std::map<std::string, std::int64_t> previewed_;  // by topic, the events that readers showed
  Hidden hidden_;
};

}  // namespace

Result<FoundByTopic> preview_logs(Cluster& cluster, const LogSearch& search) {
  return search_topics(cluster, search, false);
}

std::unique_ptr<Store> store_of_log(Act& act) { return std::make_unique<LogStore>(act); }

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
