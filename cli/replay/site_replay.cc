#include "cli/replay/site_replay.h"

#include <algorithm>

#include "ops/adapters/terminal.h"

namespace edgelog::ops::replaying {
namespace {

void add_by_topic(Remapped remapped, std::uint64_t letter_id,
                  std::map<std::string, std::vector<LetterEvents>>& by_topic) {
  for (ReplayedEvent& event : remapped.events) {
    std::vector<LetterEvents>& letters = by_topic[event.topic];
    if (letters.empty() || letters.back().letter_id != letter_id) letters.push_back({letter_id, remapped.identity, {}});
    letters.back().events.push_back(std::move(event));
  }
}

}  // namespace

SiteReplay::SiteReplay(Cluster& cluster, ReplayLedger& ledger, Remapper& remapper, ReplayReader site,
                       const ReaderPlan& plan)
    : cluster_(cluster), ledger_(ledger), remapper_(remapper), site_(std::move(site)), plan_(plan) {
  for (const auto& [topic, places] : plan.places)
    for (const auto& [place, one] : places) oldest_ms_ = std::min(oldest_ms_, one.letter_ms);
}

const PlannedPlace* SiteReplay::planned(const ReplayRequest& request, const ReplayPlace& place) const {
  const auto places = plan_.places.find(request.topic);
  if (places == plan_.places.end()) return nullptr;
  const auto found = places->second.find(place);
  return found == places->second.end() ? nullptr : &found->second;
}

Result<bool> SiteReplay::is_open(const ReplayRequest& request) {
  TRY(read_ledger(cluster_, ledger_));
  return ledger_.mark_of(site_) < request.id;
}

// A run with other flags may be at work, and only that one can finish all of its request.
Status SiteReplay::await_other_run(const ReplayRequest& request) {
  if (std::ranges::all_of(request.places, [&](const ReplayPlace& place) { return planned(request, place); }))
    return Ok{};
  for (const Instant give_up = io::boottime_now() + cluster_.options().timeout; io::boottime_now() < give_up;) {
    show_progress("Waiting for another replay of " + site_.name);
    cluster_.pause(milliseconds(200));
    const auto goes_on = TAKE(is_open(request));
    if (!goes_on) break;
  }
  return Ok{};
}

// R4
Result<SiteReplay::EventsByTopic> SiteReplay::map_again(const ReplayRequest& request, ReplayOutcome& outcome) {
  OffsetsInTopic offsets;
  for (const ReplayPlace& place : request.places) {
    const bool is_planned = planned(request, place) != nullptr;
    outcome.failures[place] = is_planned ? ReplayFailure::missing : ReplayFailure::not_read;
    if (is_planned) offsets.insert({place.partition, place.offset});
  }
  std::vector<Letter> letters;
  json::Reader json;
  const auto keep = [&](const EventView& record) -> Status {
    if (planned(request, {record.partition.value(), record.offset, record.time_ms}))
      letters.push_back(letter_in(request.topic, record, json));
    return Ok{};
  };
  TRY(visit_offsets(cluster_, request.topic, offsets, keep));
  remapper_.forget_targets();
  EventsByTopic by_topic;
  for (const Letter& letter : letters) {
    auto remapped = TAKE(remapper_.map(letter));
    outcome.failures[letter.place] = ReplayFailure::rejected;
    if (remapped.obstacle.empty()) outcome.failures[letter.place] = ReplayFailure::ignored;
    if (!remapped.events.empty() || remapped.erased > 0) outcome.failures.erase(letter.place);
    add_by_topic(std::move(remapped), planned(request, letter.place)->letter_id, by_topic);
  }
  return by_topic;
}

Result<ReplayOutcome> SiteReplay::write_events(const ReplayRequest& request) {
  constexpr std::int64_t clock_error_ms = 3'600'000;
  ReplayOutcome outcome;
  const auto by_topic = TAKE(map_again(request, outcome));
  request_ids_.insert(request.id);
  const std::int64_t since_ms = std::max<std::int64_t>(0, oldest_ms_ - clock_error_ms);
  for (const auto& [topic, letters] : by_topic) {
    EventWriter& writer = writers_.try_emplace(topic, cluster_, site_.name, topic, since_ms).first->second;
    const Status written = writer.write(request.id, letters, remapper_.target(topic), [&] { return is_open(request); });
    if (!written && written.error().code != Code::closed) return written.error();
    if (written) continue;
    for (const ReplayPlace& place : request.places) outcome.failures[place] = ReplayFailure::not_read;
    break;
  }
  return outcome;
}

Status SiteReplay::finish_open_request() {
  const std::vector<ReplayRequest>& requests = ledger_.requests().of(site_);
  if (requests.empty() || requests.back().id <= ledger_.mark_of(site_)) return Ok{};
  return finish(ReplayRequest(requests.back()));  // Reading on may move the ledger's requests.
}

Status SiteReplay::finish(const ReplayRequest& request) {
  TRY(await_other_run(request));
  if (request.id <= ledger_.mark_of(site_)) return Ok{};
  const auto outcome = TAKE(write_events(request));
  const auto is_ours = TAKE(is_open(request));
  if (!is_ours) return Ok{};
  TRY(write_replay_outcome(cluster_, request, outcome));
  return confirm_replay(cluster_, site_, request.id);
}

std::int64_t SiteReplay::events() const {
  std::int64_t sum = 0;
  for (const auto& [topic, writer] : writers_)
    for (const std::int64_t id : request_ids_) sum += writer.stored(id);
  return sum;
}

}  // namespace edgelog::ops::replaying
