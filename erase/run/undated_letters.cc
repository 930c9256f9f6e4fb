#include "erase/run/undated_letters.h"

#include <fmt/core.h>

#include "erase/log/finder.h"
#include "ops/adapters/terminal.h"
#include "ops/kafka/replay_ledger.h"
#include "ops/model/format.h"
#include "ops/model/losses.h"

namespace edgelog::ops::erasing {
namespace {

Result<Found> search_letters(Cluster& cluster, const std::string& topic, const std::vector<lake::Request>& requests) {
  const auto erasures = TAKE(with_reach_in_log(cluster, topic, requests));
  auto ranges = TAKE(whole_log(cluster, topic));
  Finder finder(cluster.options(), topic, erasures);
  TRY(finder.search_log(cluster, ranges, [&] {
    show_progress(fmt::format("Searched {} of {}", plural(finder.found().searched, "dead letter"), topic));
    return true;
  }));
  return finder.found();
}

// An event happens before it arrives. A replay has read the letter's time, and the erasure has judged its events.
Result<std::int64_t> count_doubtful(Cluster& cluster, const std::string& topic, const ErasedPlaces& undated,
                                    std::int64_t from_ms) {
  if (undated.empty()) return std::int64_t{0};
  ReplayLedger ledger(cluster);
  TRY(ledger.read_on());
  return std::int64_t{std::ranges::count_if(undated, [&](const ErasedPlace& letter) {
    const ReplayStanding standing =
        ledger.standing_of({{ReplayReader::Kind::mapping, ""}, topic, letter.partition, letter.offset}, letter.time_ms);
    const bool has_events =
        standing.state == ReplayStanding::State::replayed && standing.failure != ReplayFailure::ignored;
    return letter.time_ms >= from_ms && !has_events;
  })};
}

std::string step_for_letters(const std::string& topic) {
  return fmt::format(
      "if `edgelog consume {0}` shows that they are this person's, repeat the command for {0} alone, without --from "
      "and --to",
      topic);
}

}  // namespace

Status add_spared_letters(Cluster& cluster, std::vector<lake::Request> requests, Outcome& outcome) {
  const std::int64_t from_ms = requests.front().from.value_or(WallMillis{0}).value();
  for (lake::Request& request : requests) request.from = request.to = std::nullopt;
  for (const Topic& topic : std::vector(cluster.topics())) {
    if (!is_dead_letter_topic(topic.name)) continue;
    const auto found = TAKE(search_letters(cluster, topic.name, requests));
    const auto doubtful = TAKE(count_doubtful(cluster, topic.name, found.undated, from_ms));
    if (doubtful > 0)
      outcome.failures.push_back(
          fmt::format("{} in {} with the value may be from the period, since only a mapping can read their time: run "
                      "`edgelog replay` first, or {}",
                      plural(doubtful, "dead letter"), topic.name, step_for_letters(topic.name)));
    if (const std::int64_t others = std::ssize(found.shown) - doubtful; others > 0)
      outcome.remainders.push_back({fmt::format("{} in {} with the value, but a time outside the period",
                                                plural(others, "dead letter"), topic.name),
                                    Remainder::End::by_step, step_for_letters(topic.name)});
  }
  return Ok{};
}

}  // namespace edgelog::ops::erasing
