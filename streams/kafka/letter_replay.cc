#include "streams/kafka/letter_replay.h"

#include <algorithm>

#include "common/io/loop.h"
#include "ops/adapters/worker_login.h"
#include "ops/kafka/replays.h"

namespace edgelog::streams {
namespace {

constexpr Duration replay_look_interval = milliseconds(500);

ops::ReplayPlace replay_place_of(const Event& event) { return {event.partition, event.offset, event.timestamp}; }

}  // namespace

struct LetterReplay::State {
  State(const ops::ClusterOptions& login, std::string name)
      : list(login), reader{ops::ReplayReader::Kind::query, std::move(name)} {}

  ops::ReplayList list;
  const ops::ReplayReader reader;
  std::optional<ops::ReplayRequest> request = {};
  ops::ReplayOutcome outcome = {};
  std::map<ops::ReplayPlace, Range> windows = {};  // that each record reaches
  std::vector<std::string> dead_letters = {};      // They wait for the request's end, so that no restart repeats them.
};

LetterReplay::LetterReplay(Parts parts, const std::vector<Checkpoint>& checkpoints)
    : parts_(std::move(parts)), query_(parts_.task.query) {
  for (const Checkpoint& checkpoint : checkpoints) mark_ = std::max(mark_, checkpoint.replayed);
}

LetterReplay::~LetterReplay() = default;

bool LetterReplay::connect() {
  if (state_ || !parts_.changes.list().has_replays()) return state_ != nullptr;
  const KafkaSettings& kafka = parts_.task.environment.kafka;
  if (const auto login = ops::worker_login(kafka.brokers, kafka.properties))
    state_ = std::make_unique<State>(*login, parts_.task.name());
  return state_ != nullptr;
}

Status LetterReplay::skip_earlier_requests() {
  if (!connect()) return Ok{};
  const auto newest = TAKE(state_->list.newest(state_->reader));
  mark_ = newest;
  return Ok{};
}

bool LetterReplay::is_open() const { return state_ && state_->request; }

// A task that could not report would fail at the request's end again and again, so it tries that first.
bool LetterReplay::is_due() {
  if (is_open() || !parts_.changes.list().has_replays() || io::boottime_now() < next_look_) return false;
  next_look_ = io::boottime_now() + replay_look_interval;
  if (!connect()) return false;
  auto request = state_->list.next(state_->reader, mark_);
  if (!request || !*request || !state_->list.report(**request, {})) return false;
  state_->request = std::move(*request);
  return true;
}

RecordPlaces LetterReplay::places_to_fetch() {
  using enum ops::ReplayFailure;
  const std::vector<Place>& inputs = parts_.task.inputs;
  RecordPlaces places;
  for (const ops::ReplayPlace& wanted : state_->request->places) {
    const Place place{state_->request->topic, static_cast<std::int32_t>(wanted.partition)};
    const auto input = std::ranges::find(inputs, place);
    if (input == inputs.end() || parts_.evaluator.uses_previous()) {
      state_->outcome.failures[wanted] = input == inputs.end() ? not_read : unsupported;
      continue;
    }
    const Checkpoint checkpoint = parts_.engine.checkpoint(static_cast<std::size_t>(input - inputs.begin()));
    if (wanted.offset < checkpoint.origin)
      state_->outcome.failures[wanted] = too_late;
    else if (wanted.offset < checkpoint.offset)
      places[place].emplace_back(wanted.offset, wanted.time_ms);
  }
  return places;
}

Status LetterReplay::run_record(const Event& event) {
  Evaluator& evaluator = parts_.evaluator;
  std::string fault = evaluator.time_fault(event, io::wall_now().value());
  if (fault.empty())
    TRY(evaluator.decode_for_all(event, true, fault, [&](const StoredRow& row) -> Status {
      return query_.windows ? Ok{} : evaluator.run_record(event, row.row);
    }));
  if (!fault.empty()) evaluator.reject(event, fault);
  return evaluator.run_batch();
}

// The record was no row when the engine passed it, so nothing has kept the checkpoint's `from` before it.
void LetterReplay::reopen_windows(std::size_t input, const Event& event) {
  Engine& engine = parts_.engine;
  const Range windows = engine.recompute({event.time, event.time + 1});
  state_->windows[replay_place_of(event)] = windows;
  if (windows.to > engine.open()) engine.mute_previews();
  if (event.offset >= engine.position(input) || !engine.has_rows_of(windows)) return;
  engine.read_again(input, event.offset, windows);
  needs_restart_ = true;
}

// Without windows, the result of another query's window would replace its later corrections.
Status LetterReplay::take(std::size_t input, const Event& event) {
  using enum ops::ReplayFailure;
  auto& failures = state_->outcome.failures;
  if (!parts_.changes.counts(input, event) || (event.revision && !query_.windows)) {
    failures[replay_place_of(event)] = parts_.changes.counts(input, event) ? unsupported : missing;
    return Ok{};
  }
  TRY(run_record(event));
  Outbox& outbox = parts_.evaluator.outbox();
  if (!outbox.dead_letters.empty())
    failures[replay_place_of(event)] = rejected;
  else if (query_.windows)
    reopen_windows(input, event);
  std::ranges::move(std::exchange(outbox.dead_letters, {}), std::back_inserter(state_->dead_letters));
  if (query_.windows) return Ok{};
  for (Output& result : outbox.results) result.again = true;
  if (!query_.alarm.empty()) state_->outcome.muted_alarms += std::ranges::count_if(outbox.results, would_raise_alarm);
  parts_.publisher.replay().set_import(event.import);
  parts_.publisher.lineage().set_current({});
  return parts_.send();
}

Result<bool> LetterReplay::begin() {
  const std::vector<Place>& inputs = parts_.task.inputs;
  const auto take_record = [&](const Place& place, const Event& event) {
    const auto input = static_cast<std::size_t>(std::ranges::find(inputs, place) - inputs.begin());
    return take(input, parts_.changes.booked(input, event));
  };
  const auto missing = TAKE(fetch_places(parts_.task, places_to_fetch(), take_record, parts_.stop));
  for (const auto& [place, records] : missing)
    for (const auto& [offset, timestamp] : records)
      state_->outcome.failures[{place.partition, offset, timestamp}] = ops::ReplayFailure::missing;
  note_stale({no_time, parts_.engine.partial()});
  return needs_restart_;
}

void LetterReplay::note_stale(Range windows) {
  if (!is_open()) return;
  for (const auto& [place, reached] : state_->windows)
    if (std::max(reached.from, windows.from) < std::min(reached.to, windows.to))
      state_->outcome.failures[place] = ops::ReplayFailure::too_late;
}

Status LetterReplay::finish() {
  TRY(state_->list.report(*state_->request, state_->outcome));
  std::ranges::move(std::exchange(state_->dead_letters, {}),
                    std::back_inserter(parts_.evaluator.outbox().dead_letters));
  mark_ = state_->request->id;
  state_->request.reset();
  state_->outcome = {};
  state_->windows.clear();
  next_look_ = {};
  return Ok{};
}

}  // namespace edgelog::streams
